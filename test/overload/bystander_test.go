//go:build ci || full

package overload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"nactor/internal/sys/wake"
	"nactor/test/harness/proctest"
)

const (
	// bystanderEnv makes the test binary the bystander of the nodes that it lists. In the process of the load,
	// it would wait behind thousands of goroutines.
	bystanderEnv = "NACTOR_TEST_BYSTANDER"
	// bystanderServices is how many services the bystander has, each with one instance.
	bystanderServices = 20
)

// startBystander runs a well-behaved 1.x application and readiness probes, from an address of their own. Stop
// fails the test if one of their requests has failed.
func (c *cluster) startBystander() (stop func()) {
	for n := range bystanderServices {
		if _, err := send(&fasthttp.HostClient{Addr: c.http[0]}, "POST", "/ns/instance"+bystanderInstance(n)); err != nil {
			c.t.Fatal(err)
		}
	}
	c.awaitInstances(bystanderServices)

	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), bystanderEnv+"="+strings.Join(c.http, ",")), os.Stderr
	var report strings.Builder
	cmd.Stdout = &report
	input, err := cmd.StdinPipe()
	if err == nil {
		err = proctest.StartChild(cmd)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		input.Close()
		if err := cmd.Wait(); err != nil {
			c.t.Errorf("the bystander has suffered: %v", err)
		}
		c.t.Log("the bystander sent\n" + report.String())
	})
	c.t.Cleanup(stop)
	return stop
}

func bystanderInstance(n int) string {
	return fmt.Sprintf("?serviceName=app-%d&ip=127.1.0.1&port=80", n%bystanderServices)
}

// runBystander sends requests until its input is closed, prints a report, and returns the exit code.
func runBystander(addrs []string) int {
	// Each request has a new connection, so that the nodes must keep admitting those.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, 0, 1)}, Timeout: requestTimeout}
	once := func(node int, method, path string) ([]byte, error) {
		client := &fasthttp.HostClient{Addr: addrs[node%len(addrs)], Dial: func(addr string) (net.Conn, error) { return dialer.Dial("tcp", addr) }}
		defer client.CloseIdleConnections()
		return send(client, method, path)
	}
	request := func(first int, method, path string) (body []byte, err error) { // like an SDK, it tries each node
		for i := range addrs {
			if body, err = once(first+i, method, path); err == nil {
				break
			}
		}
		return body, err
	}

	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	var exitCode atomic.Int32
	every := func(interval time.Duration, what string, step func(n int) error) {
		wg.Go(func() {
			if !repeat(ctx, interval, what, step) {
				exitCode.Store(1)
			}
		})
	}
	every(checkInterval, "rounds of heartbeats", func(n int) error {
		var beats errgroup.Group // in a row, slow responses alone would let instances time out
		for i := range bystanderServices {
			beats.Go(func() error {
				_, err := request(n+i, "PUT", "/ns/instance/beat"+bystanderInstance(i))
				return err
			})
		}
		return beats.Wait()
	})
	every(200*time.Millisecond, "queries", func(n int) error {
		body, err := request(n, "GET", fmt.Sprint("/ns/instance/list?healthyOnly=true&serviceName=app-", n%bystanderServices))
		var list struct{ Hosts []struct{ IP string } }
		if err == nil && (json.Unmarshal(body, &list) != nil || len(list.Hosts) != 1) {
			err = errors.New("wrong list: " + string(body))
		}
		return err
	})
	every(500*time.Millisecond, "config writes", func(n int) error {
		_, err := request(n, "POST", fmt.Sprint("/cs/configs?dataId=app&group=G&content=", n))
		return err
	})
	every(300*time.Millisecond, "probes", func(n int) error {
		_, err := once(n, "GET", "/console/health/readiness")
		return err
	})
	_, _ = io.Copy(io.Discard, os.Stdin) // an error ends it too
	cancel()
	wg.Wait()
	return int(exitCode.Load())
}

// repeat calls step until ctx ends, prints how that went, and reports whether all calls have succeeded.
func repeat(ctx context.Context, interval time.Duration, what string, step func(n int) error) bool {
	var times []time.Duration
	var failures []error
	wake.Every(ctx, interval, func() {
		begin := time.Now()
		if err := step(len(times)); err != nil {
			failures = append(failures, err)
		}
		times = append(times, time.Since(begin).Round(time.Millisecond))
	})
	slices.Sort(times)
	switch {
	case len(times) == 0:
		fmt.Println("no", what)
	case len(failures) > 0:
		fmt.Printf("%d %s, of which %d failed, the first with: %v\n", len(times), what, len(failures), failures[0])
	default:
		fmt.Printf("%d %s: p90 %v, at most %v\n", len(times), what, times[len(times)*9/10], times[len(times)-1])
	}
	return len(times) > 0 && len(failures) == 0
}
