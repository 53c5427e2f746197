package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
)

// ConfigsOptions are the knobs of the benchmark of configurations.
type ConfigsOptions struct {
	Configs   int           // that are published
	Size      int           // bytes of each
	Listeners int           // clients on one node that all listen to one configuration
	Rounds    int           // changes of that one
	Limit     time.Duration // of the whole run
}

func configsCommand() *cobra.Command {
	o := ConfigsOptions{}
	c := &cobra.Command{
		Use:   "configs",
		Short: "Measure what configurations and their listeners cost a node, and how soon these are told",
		Long: "Starts three nodes on loopback in temporary homes, publishes configurations, has thousands of clients of 1.x\n" +
			"listen to one of them on one node, changes it through another node, and prints the time from the request to\n" +
			"the last listener that is told.",
		SilenceUsage: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return RunConfigs(cmd.Context(), o, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := c.Flags()
	f.IntVar(&o.Configs, "configs", 10_000, "configurations")
	f.IntVar(&o.Size, "size", 1024, "bytes of each")
	f.IntVar(&o.Listeners, "listeners", 5000, "clients that listen to one of them")
	f.IntVar(&o.Rounds, "rounds", 10, "changes of that one")
	f.DurationVar(&o.Limit, "limit", 3*time.Minute, "end after this time, come what may")
	return c
}

// RunConfigs carries out the benchmark of configurations.
func RunConfigs(ctx context.Context, o ConfigsOptions, out, progress io.Writer) error {
	if o.Configs < 1 || o.Size < 1 || o.Listeners < 1 || o.Rounds < 1 || o.Limit <= 0 {
		return errors.New("configs, size, listeners, rounds and limit must be positive")
	}
	if err := descriptors(o.Listeners); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, o.Limit, fmt.Errorf("the limit of %v is over", o.Limit))
	defer cancel()
	home, err := os.MkdirTemp("", "nactor-bench-")
	if err != nil {
		return fmt.Errorf("make homes for the servers: %w", err)
	}
	defer os.RemoveAll(home)
	g, err := newGroup("configs", home, "--set", fmt.Sprintf("nactor.http.max-connections-per-ip=%d", o.Listeners+1000))
	if err != nil {
		return err
	}
	defer g.end()
	b := configsBench{ConfigsOptions: o, here: g.members[0].addr, there: g.members[1].addr, out: out, told: make(chan time.Time, o.Listeners)}
	fmt.Fprintln(progress, "starting a cluster")
	if err := g.start(ctx); err != nil {
		return err
	}
	if err := b.run(ctx, progress); err != nil {
		if ctx.Err() != nil {
			err = errors.Join(context.Cause(ctx), err)
		}
		return fmt.Errorf("measure configurations: %w", err)
	}
	return nil
}

// configsBench is one run: publications go to here, the listeners are there.
type configsBench struct {
	ConfigsOptions
	here, there string
	out         io.Writer
	md5         atomic.Pointer[string] // of what everybody listens to
	told        chan time.Time
}

const listenedID = "listened"

func publication(id, text string) []byte {
	form := "group=bench&dataId=" + id + "&content=" + url.QueryEscape(text)
	return fmt.Appendf(nil, "POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: bench\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", len(form), form)
}

func readConfig(id string) []byte {
	return fmt.Appendf(nil, "GET /nacos/v1/cs/configs?group=bench&dataId=%s%s\r\n", id, head)
}

// publish publishes count configurations, connections at a time.
func (b *configsBench) publish(ctx context.Context, count, connections int, request func(int) []byte) (time.Duration, error) {
	begin := time.Now()
	o, err := Load{Addr: b.here, Connections: connections, Count: count, Request: request, Check: func(r *fasthttp.Response) error {
		if string(r.Body()) != "true" {
			return fmt.Errorf("status %d: %.200s", r.StatusCode(), r.Body())
		}
		return nil
	}}.Run(ctx)
	if err == nil {
		err = o.FirstError
	}
	return time.Since(begin), err
}

func (b *configsBench) run(ctx context.Context, progress io.Writer) error {
	empty, err := SettledUsage(ctx, b.there)
	if err != nil {
		return err
	}
	text := strings.Repeat("a: 1\n", b.Size/5+1)[:b.Size]
	fmt.Fprintln(progress, "publishing")
	took, err := b.publish(ctx, b.Configs, workers, func(i int) []byte { return publication(fmt.Sprint("config-", i), text) })
	if err != nil {
		return err
	}
	full, err := SettledUsage(ctx, b.there)
	if err != nil {
		return err
	}
	fmt.Fprintf(b.out, "%d configurations of %d bytes, published in %v (%.0f/s)\n", b.Configs, b.Size, took.Round(time.Millisecond), float64(b.Configs)/took.Seconds())
	show := func(what string, from, to Usage, count int) {
		grown := to.Heap + to.Stacks - from.Heap - from.Stacks
		fmt.Fprintf(b.out, "%s: heap %.1f MiB, stacks %.1f MiB, resident %.1f MiB; %.1f KiB of heap and stacks for each\n",
			what, mib(to.Heap), mib(to.Stacks), mib(to.Resident), float64(grown)/1024/float64(count))
	}
	show("a node that has them", empty, full, b.Configs)

	fmt.Fprintln(progress, "connecting listeners")
	text = "round 0"
	if _, err := b.publish(ctx, 1, 1, func(int) []byte { return publication(listenedID, text) }); err != nil {
		return err
	}
	if err := b.arrived(ctx, text); err != nil {
		return err
	}
	md5 := configs.MD5(text)
	b.md5.Store(&md5)
	var listening sync.WaitGroup
	defer listening.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	failed := make(chan error, b.Listeners)
	for range b.Listeners {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", b.there)
		if err != nil {
			return err
		}
		listening.Go(func() {
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			defer conn.Close()
			if err := b.listen(conn); ctx.Err() == nil {
				failed <- err
			}
		})
	}
	if err := b.allListen(ctx); err != nil {
		return err
	}
	held, err := SettledUsage(ctx, b.there)
	if err != nil {
		return err
	}
	show(fmt.Sprintf("with %d listeners", b.Listeners), full, held, b.Listeners)

	var firsts, medians, lasts []time.Duration
	for i := range b.Rounds {
		fmt.Fprintf(progress, "round %d of %d\n", i+1, b.Rounds)
		if err := b.allListen(ctx); err != nil {
			return err
		}
		text := fmt.Sprint("round ", i+1)
		md5 := configs.MD5(text)
		b.md5.Store(&md5)
		begin := time.Now()
		if _, err := b.publish(ctx, 1, 1, func(int) []byte { return publication(listenedID, text) }); err != nil {
			return err
		}
		var all []time.Duration
		for len(all) < b.Listeners {
			select {
			case at := <-b.told:
				all = append(all, at.Sub(begin))
			case err := <-failed:
				return fmt.Errorf("a listener: %w", err)
			case <-ctx.Done():
				return fmt.Errorf("%d of %d listeners were told", len(all), b.Listeners)
			}
		}
		slices.Sort(all)
		firsts, medians, lasts = append(firsts, all[0]), append(medians, all[len(all)/2]), append(lasts, all[len(all)-1])
	}
	fmt.Fprintf(b.out, "from a publication on another node to the first listener %v, half of them %v, the last %v (medians of %d; the worst last %v)\n",
		middle(firsts), middle(medians), middle(lasts), b.Rounds, slices.Max(lasts).Round(100*time.Microsecond))
	return nil
}

func middle(list []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(list))[len(list)/2].Round(100 * time.Microsecond)
}

// arrived waits until the node of the listeners has a text. Listeners that came earlier would be told of it, and be counted
// in the next round.
func (b *configsBench) arrived(ctx context.Context, text string) error {
	read := Load{Addr: b.there, Connections: 1, Count: 1,
		Request: func(int) []byte { return readConfig(listenedID) },
		Check: func(r *fasthttp.Response) error {
			if string(r.Body()) != text {
				return fmt.Errorf("%s does not have the text yet: status %d", b.there, r.StatusCode())
			}
			return nil
		}}
	return await(ctx, func() error {
		o, err := read.Run(ctx)
		return first(err, o.FirstError)
	})
}

// allListen waits until the node has all listeners.
func (b *configsBench) allListen(ctx context.Context) error {
	return await(ctx, func() error {
		m, err := readMetrics(ctx, b.there)
		if n := m[`nacos_monitor{module="config",name="longPolling"}`]; err == nil && n != int64(b.Listeners) {
			err = fmt.Errorf("%d of %d clients listen", n, b.Listeners)
		}
		return err
	})
}

// listen is a client that waits for changes over a connection, and tells when it hears of one.
func (b *configsBench) listen(conn net.Conn) error {
	in := bufio.NewReaderSize(conn, 512)
	var resp fasthttp.Response // not net/http's, whose cost all others would wait for
	for {
		form := "Listening-Configs=" + url.QueryEscape(listenedID+"\x02bench\x02"+*b.md5.Load()+"\x01")
		if _, err := fmt.Fprintf(conn, "POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: bench\r\nLong-Pulling-Timeout: 120000\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: %d\r\n\r\n%s", len(form), form); err != nil {
			return err
		}
		if err := resp.Read(in); err != nil {
			return err
		}
		if resp.StatusCode() != fasthttp.StatusOK {
			return fmt.Errorf("status %d: %s", resp.StatusCode(), resp.Body())
		}
		if len(resp.Body()) > 0 {
			b.told <- time.Now()
		}
	}
}
