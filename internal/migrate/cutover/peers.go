package cutover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

const (
	pollInterval    = 500 * time.Millisecond // changes are announced at once
	exchangeTimeout = 2 * time.Second
	silenceTimeout  = 15 * time.Second // after which a command counts as ended
)

// peers exchanges votes and batches with the commands on the other machines.
type peers struct {
	// members are sorted, so that all machines agree on the coordinator. self is this one's index.
	members []settings.Peer
	self    int

	// link authenticates the connections.
	link Link

	// hasSwitched reports whether the wanted server runs at a member's address.
	hasSwitched func(context.Context, settings.Peer) bool

	// stage applies a batch of the coordinator on this machine.
	stage func(*batch) error

	// client is nil if there is no other member.
	client *http.Client

	// changed is notified whenever votes or heard may have changed.
	changed wake.Broadcast

	// mu guards votes and heard. The coordinator holds it while it decides, so a withdrawal either
	// prevents the decision or gets it as the response.
	mu sync.Mutex

	// votes has the latest vote of each member, or what poll has concluded from its silence.
	votes []vote

	// heard has the time at which each member's command last responded. It is zero if that does not run.
	heard []time.Time

	// senders has the addresses from which votes have come, as keys.
	senders sync.Map
}

// coordinator is the index of the member that sends the batches, and alone decides the switch.
const coordinator = 0

// port returns the port of a member's command: its gossip port, unless that is the gRPC port of a
// member on the same host.
func (p *peers) port(i int) int {
	member := p.members[i]
	ports := settings.Config{IP: member.Host, Port: member.Port, Peers: p.members}
	if ports.SerfPortReserved() {
		return ports.RaftPort() + 1
	}
	return ports.SerfPort()
}

func (p *peers) address(i int) string {
	return net.JoinHostPort(p.members[i].Host, strconv.Itoa(p.port(i)))
}

// open serves and polls the other commands until stop is called.
func (p *peers) open(ctx context.Context, bind string, own vote) (stop func(), err error) {
	p.heard = make([]time.Time, len(p.members))
	for _, m := range p.members {
		p.votes = append(p.votes, vote{Member: m.String(), Reason: notStarted})
	}
	own.Member = p.members[p.self].String()
	own.Serial = time.Now().UnixNano()
	p.votes[p.self] = own
	if len(p.members) == 1 {
		return func() {}, nil
	}
	listener, err := p.listen(ctx, bind)
	if err != nil {
		return nil, fmt.Errorf("listen for the other machines: %w; stop the process that has the port", err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // an interrupted command still tells the others
	p.client = &http.Client{Transport: &http.Transport{
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
			defer cancel()
			return p.link.Dial(ctx, address)
		},
	}}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /vote", func(w http.ResponseWriter, r *http.Request) {
		if from, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
			p.senders.Store(from.Addr(), true)
		}
		handle(p.receive)(w, r)
	})
	routes.Handle("POST /batch", handle(func(b *batch) (bool, error) { return true, p.stage(b) }))
	server := &http.Server{Handler: routes, ReadHeaderTimeout: silenceTimeout}
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(listener) }) // the others notice if it fails
	for _, i := range p.others() {
		running.Go(func() {
			for p.poll(ctx, i); wake.Sleep(ctx, pollInterval) == nil; {
				p.poll(ctx, i)
			}
		})
	}
	return sync.OnceFunc(func() {
		cancel()
		server.Close()
		running.Wait()
		p.client.CloseIdleConnections()
	}), nil
}

// listen takes the port from a running Nactor node, which can gossip without it.
func (p *peers) listen(ctx context.Context, bind string) (net.Listener, error) {
	address := net.JoinHostPort(bind, strconv.Itoa(p.port(p.self)))
	listener, err := network.Of(ctx).Listen(address)
	if errno.Is(err, syscall.EADDRINUSE) {
		ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
		defer cancel()
		_ = p.link.Release(ctx, p.address(p.self)) // the next attempt tells
		listener, err = network.Of(ctx).Listen(address)
	}
	if err != nil {
		return nil, err
	}
	return p.link.Guard(listener), nil
}

func (p *peers) others() (indexes []int) {
	for i := range p.members {
		if i != p.self {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func handle[In, Out any](serve func(In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out Out
		err := json.NewDecoder(r.Body).Decode(&in)
		if err == nil {
			out, err = serve(in)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		_ = json.NewEncoder(w).Encode(out) // the caller notices
	}
}

func (p *peers) call(ctx context.Context, i int, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+p.address(i)+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return errors.Unwrap(err) // without the URL
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return errors.New(string(bytes.TrimSpace(body)))
	}
	return json.Unmarshal(body, out)
}

// receive records another machine's vote, and returns this one's.
func (p *peers) receive(v vote) (vote, error) {
	defer p.changed.Notify()
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.votes, func(known vote) bool { return known.Member == v.Member })
	if i >= 0 && i != p.self {
		p.heard[i] = time.Now()
		if v.Serial > p.votes[i].Serial {
			p.votes[i] = v
		}
	}
	return p.votes[p.self], nil
}

func (p *peers) exchange(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	var theirs vote
	err := p.call(ctx, i, "/vote", p.all()[p.self], &theirs)
	if err == nil {
		theirs.Member = p.members[i].String() // it may know itself by another name
		_, err = p.receive(theirs)
	}
	return err
}

const notStarted = "run this command there"

// poll updates a member's vote. If its command does not respond, its server may show the decision.
func (p *peers) poll(ctx context.Context, i int) {
	began := time.Now()
	err := p.exchange(ctx, i)
	if err == nil {
		return
	}
	probe, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	hasSwitched := p.hasSwitched(probe, p.members[i])
	refused := errno.Is(err, syscall.ECONNREFUSED)

	defer p.changed.Notify()
	p.mu.Lock()
	defer p.mu.Unlock()
	ended := refused || time.Since(p.heard[i]) > silenceTimeout
	if !ended || p.heard[i].After(began) {
		return
	}
	p.heard[i] = time.Time{}
	switch v := &p.votes[i]; {
	case v.decided(), v.Stance == failed:
	case hasSwitched:
		v.Stance = switched
		v.Task = p.votes[p.self].Task
	case v.Stance != absent:
		v.Stance = lost
	case refused:
		v.Reason = notStarted
	default:
		v.Reason = fmt.Sprintf("%s; if it runs, check nactor.cluster.key and that TCP port %d is open", notStarted, p.port(i))
	}
}

// all returns the latest votes, in the order of the members.
func (p *peers) all() []vote {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.votes)
}

// sources returns the addresses from which the other machines send.
func (p *peers) sources() (all []netip.Addr) {
	for ip := range p.senders.Range {
		all = append(all, ip.(netip.Addr))
	}
	return all
}

// runs reports whether a member's command is running.
func (p *peers) runs(i int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.heard[i].IsZero()
}

// announce changes this machine's vote, and returns which members have acknowledged it. No vote
// arrives while edit runs.
func (p *peers) announce(ctx context.Context, edit func(own *vote, all []vote)) (acknowledged []bool) {
	p.mu.Lock()
	edit(&p.votes[p.self], p.votes)
	p.votes[p.self].Serial++
	p.mu.Unlock()
	p.changed.Notify()
	acknowledged = make([]bool, len(p.members))
	var sent sync.WaitGroup
	for _, i := range p.others() {
		sent.Go(func() { acknowledged[i] = p.exchange(context.WithoutCancel(ctx), i) == nil })
	}
	sent.Wait()
	return acknowledged
}

// take announces a stance.
func (p *peers) take(ctx context.Context, s stance) {
	p.announce(ctx, func(own *vote, _ []vote) { own.Stance = s })
}

// stageOnAll returns when every machine has a batch on its disk.
func (p *peers) stageOnAll(ctx context.Context, b *batch) error {
	errs := make([]error, len(p.members))
	var sent sync.WaitGroup
	for _, i := range p.others() {
		sent.Go(func() {
			if err := p.call(ctx, i, "/batch", b, new(bool)); err != nil {
				errs[i] = fmt.Errorf("send the data to %s: %w", p.members[i], err)
			}
		})
	}
	errs[p.self] = p.stage(b)
	sent.Wait()
	return errors.Join(errs...)
}
