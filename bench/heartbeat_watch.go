package bench

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/valyala/fastjson"
	"golang.org/x/sync/errgroup"

	"nactor/internal/nacosclient"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// watcher records in a ledger what one node shows wrongly. The next heartbeat repairs an unhealthy
// instance, so polling would miss it. The watcher therefore subscribes to every service: over gRPC
// or, if the node does not serve that, over UDP. It polls too, in case a node withholds pushes.
type watcher struct {
	addr     string
	client   *nacosclient.Client
	ledger   *ledger
	probes   Fleet // of one service, whose changes show that pushes arrive
	interval time.Duration

	grpc   *nacosclient.Conn // nil if udp is used
	udp    network.UDPConn
	cancel context.CancelFunc
	group  sync.WaitGroup

	mu      sync.Mutex
	watched []watchedService // the probes' service, then the ledger's
	probed  map[int]bool     // the health of each probe, as last pushed
	gap     error            // the first reason why a wrong state may have gone unnoticed

	allowRepeats bool // a push without a change is no gap
}

type watchedService struct {
	complete bool      // a push has had all instances
	clean    bool      // the last push had nothing wrong
	ref      int64     // of the last UDP push
	polled   time.Time // which renews a UDP subscription
}

// probeService is the number of the probes' service.
const probeService = -1

const watchConcurrency = 8

// startWatcher connects to a node. The watcher runs until stop is called.
func startWatcher(ctx context.Context, s target, addr string, l *ledger, probes Fleet, interval time.Duration) (*watcher, error) {
	w := &watcher{addr: addr, client: s.client(addr), ledger: l, probes: probes, interval: interval}
	ctx, w.cancel = context.WithCancel(ctx)
	var err error
	w.grpc, err = w.client.Dial(ctx, nacosclient.DialOptions{ClientVersion: "Nacos-Java-Client:v2.0.3", OnPush: w.receiveGRPC})
	period := 6 * interval
	if err != nil {
		if w.udp, err = listenFor(ctx, addr); err != nil {
			w.cancel()
			return nil, fmt.Errorf("open a UDP port for the pushes of %s: %w", addr, err)
		}
		w.group.Go(w.receiveUDP)
		period = interval * 4 / 5 // two fit into the lifetime of a subscription
	}
	w.group.Go(func() { w.pollAll(ctx, period) })
	return w, nil
}

// listenFor opens a UDP port at the local address that reaches a server.
func listenFor(ctx context.Context, server string) (network.UDPConn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	route, err := network.DialContext(ctx, "tcp4", server)
	if err != nil {
		return nil, err
	}
	defer route.Close()
	local := net.UDPAddr{IP: route.LocalAddr().(*net.TCPAddr).IP}
	c, err := network.Of(ctx).ListenUDP(local.String())
	if err == nil {
		_ = c.SetReadBuffer(8 << 20) // the server repeats a push that was dropped
	}
	return c, err
}

func (w *watcher) stop() {
	w.cancel()
	if w.grpc != nil {
		w.grpc.Close()
	} else {
		w.udp.Close()
	}
	w.group.Wait()
	w.client.Close()
}

func (w *watcher) transport() string {
	if w.grpc != nil {
		return "gRPC"
	}
	return "UDP"
}

func (w *watcher) name(service int) string {
	if service == probeService {
		return w.probes.Name(0)
	}
	return w.ledger.fleet.Name(service)
}

// count returns the number of the ledger's services that are watched.
func (w *watcher) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.watched) - 1
}

// extend subscribes to the services up to count.
func (w *watcher) extend(ctx context.Context, count int) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(watchConcurrency)
	for s := w.count(); s < count && ctx.Err() == nil; s++ {
		w.mu.Lock()
		w.watched = append(w.watched, watchedService{})
		w.mu.Unlock()
		group.Go(func() error {
			if w.grpc == nil {
				return w.poll(ctx, s)
			}
			return w.grpc.Request("SubscribeServiceRequest", map[string]any{
				"namespace": w.probes.namespaceID(), "groupName": "DEFAULT_GROUP", "serviceName": w.name(s), "clusters": "", "subscribe": true,
			}, nil)
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("subscribe on %s: %w", w.addr, err)
	}
	return nil
}

// pollAll polls each service once per period, evenly spread.
func (w *watcher) pollAll(ctx context.Context, period time.Duration) {
	var group errgroup.Group
	group.SetLimit(watchConcurrency)
	defer group.Wait()
	for ctx.Err() == nil {
		begin, count := time.Now(), w.count()+1
		for n := 0; n < count && wake.Sleep(ctx, time.Until(begin.Add(period*time.Duration(n)/time.Duration(count)))) == nil; n++ {
			group.Go(func() error {
				if err := w.poll(ctx, n-1); err != nil && ctx.Err() == nil {
					w.noteGap(fmt.Errorf("a query failed: %w", err))
				}
				return nil
			})
		}
		_ = wake.Sleep(ctx, time.Until(begin.Add(period)))
	}
}

var listParsers fastjson.ParserPool

// poll queries a service, which also subscribes to it if pushes come over UDP.
func (w *watcher) poll(ctx context.Context, service int) error {
	query := url.Values{"namespaceId": {w.probes.namespaceID()}, "serviceName": {groupPrefix + w.name(service)}, "healthyOnly": {"false"}}
	if w.udp != nil {
		local := w.udp.LocalAddr().(*net.UDPAddr)
		query.Set("clientIP", local.IP.String())
		query.Set("udpPort", strconv.Itoa(local.Port))
	}
	begin := time.Now()
	body, err := w.client.Get(ctx, "/v1/ns/instance/list", query)
	if err != nil {
		return err
	}
	parser := listParsers.Get()
	defer listParsers.Put(parser)
	list, err := parser.ParseBytes(body)
	if err != nil {
		return fmt.Errorf("%.100q is no list of instances", body)
	}
	w.check(service, list, w.settled(service, begin, 1), "a query")
	w.mu.Lock()
	last := w.watched[service+1].polled
	w.watched[service+1].polled = begin
	w.mu.Unlock()
	if w.udp != nil && !last.IsZero() && time.Since(last) > 2*w.interval {
		w.noteGap(errors.New("a UDP subscription was not renewed in time"))
	}
	return nil
}

// settled reports whether all of a service's instances had been registered some intervals before a
// time.
func (w *watcher) settled(service int, at time.Time, intervals time.Duration) bool {
	since := w.ledger.service(service).since
	return !since.IsZero() && at.Sub(since) > intervals*w.interval
}

// hostsOf returns the health of the listed instances, by their number in the fleet.
func hostsOf(list *fastjson.Value) map[int]bool {
	hosts := list.GetArray("hosts")
	protected := list.GetBool("reachProtectionThreshold") // unhealthy instances are listed as healthy
	health := make(map[int]bool, len(hosts))
	for _, host := range hosts {
		if ip, err := netip.ParseAddr(string(host.GetStringBytes("ip"))); err == nil && ip.Is4() {
			octets := ip.As4()
			health[int(binary.BigEndian.Uint32(octets[:])%maxAddresses)] = host.GetBool("healthy") && !protected
		}
	}
	return health
}

// check records a list's unhealthy instances and, if all must be in it, the missing ones.
func (w *watcher) check(service int, list *fastjson.Value, mustBeComplete bool, source string) (complete, healthy bool) {
	hosts, first := hostsOf(list), service*w.ledger.fleet.Instances
	complete, healthy = true, true
	for i, end := first, first+w.ledger.service(service).size; i < end; i++ {
		switch up, listed := hosts[i]; {
		case !listed:
			if complete = false; mustBeComplete {
				w.ledger.wrong(i, removed, w.addr, source)
			}
		case !up:
			healthy = false
			w.ledger.wrong(i, unhealthy, w.addr, source)
		}
	}
	return complete, healthy
}

func (w *watcher) receiveGRPC(kind string, body []byte) {
	if kind != "NotifySubscriberRequest" {
		return
	}
	parser := listParsers.Get()
	defer listParsers.Put(parser)
	push, err := parser.ParseBytes(body)
	if err != nil {
		w.noteGap(fmt.Errorf("a push is unreadable: %w", err))
		return
	}
	w.receive(push.Get("serviceInfo"), 0)
}

func (w *watcher) receiveUDP() {
	var outer, inner fastjson.Parser
	for buf := make([]byte, 64<<10); ; {
		n, from, err := w.udp.ReadFromUDPAddrPort(buf)
		if err != nil {
			return // closed; otherwise the next probe is missed
		}
		packet := buf[:n]
		if zipped, err := gzip.NewReader(bytes.NewReader(packet)); err == nil {
			packet, _ = io.ReadAll(io.LimitReader(zipped, 16<<20))
		}
		push, err := outer.ParseBytes(packet)
		var list *fastjson.Value
		if err == nil {
			list, err = inner.ParseBytes(push.GetStringBytes("data"))
		}
		if err != nil {
			w.noteGap(fmt.Errorf("a push is unreadable: %w", err))
			continue
		}
		ref := push.GetInt64("lastRefTime")
		_, _ = w.udp.WriteToUDPAddrPort(fmt.Appendf(nil, `{"type":"push-ack","lastRefTime":"%d","data":""}`, ref), from)
		w.receive(list, ref)
	}
}

// receive handles a push. ref orders UDP pushes, and is 0 for others.
func (w *watcher) receive(list *fastjson.Value, ref int64) {
	name := strings.TrimPrefix(string(list.GetStringBytes("name")), groupPrefix)
	service := probeService
	if name != w.name(probeService) {
		service, _ = strconv.Atoi(strings.TrimPrefix(name, w.ledger.fleet.Prefix+"-"))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if service < probeService || service+1 >= len(w.watched) || name != w.name(service) {
		return
	}
	s := &w.watched[service+1]
	if ref != 0 && ref <= s.ref { // repeated or overtaken
		w.check(service, list, false, "a push")
		return
	}
	if s.ref = ref; service == probeService {
		w.probed = hostsOf(list)
		return
	}
	complete, healthy := w.check(service, list, s.complete, "a push")
	if !w.allowRepeats && s.clean && complete && healthy && w.settled(service, time.Now(), 2) && w.gap == nil {
		// Servers merge the changes of some 500 ms into one push.
		w.gap = fmt.Errorf("%s was pushed unchanged, so an instance may have been wrong for less than the push delay", name)
	}
	s.complete, s.clean = s.complete || complete, complete && healthy
}

// assumeClean stands in for the first push of services that were registered before their subscription.
// Not every server sends one.
func (w *watcher) assumeClean() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.watched {
		w.watched[i].complete = true
		w.watched[i].clean = true
	}
	w.allowRepeats = true
}

// wrongServices counts the services whose last push had an unhealthy or missing instance.
func (w *watcher) wrongServices() (count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.watched[1:] {
		if !s.clean {
			count++
		}
	}
	return count
}

func (w *watcher) noteGap(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.gap = firstError(w.gap, err)
}

// probe returns what the node has last pushed about a probe.
func (w *watcher) probe(n int) (healthy, listed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	healthy, listed = w.probed[n]
	return healthy, listed
}

// incomplete returns why a wrong state on this node may have gone unnoticed, or nil.
func (w *watcher) incomplete() error {
	if w.grpc != nil && w.grpc.Err() != nil {
		w.noteGap(fmt.Errorf("its subscriptions ended: %w", w.grpc.Err()))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	err := w.gap
	for n, s := range w.watched[1:] {
		if !s.complete && err == nil {
			err = fmt.Errorf("it never pushed all instances of %s", w.name(n))
		}
	}
	if err != nil {
		return fmt.Errorf("the check of %s is incomplete: %w", w.addr, err)
	}
	return nil
}
