package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/firewall"
)

// No setting of Java stops all writes, so a firewall rule does. It drops packets, because Java would
// deregister the clients of connections that were reset. It drops responses too, because a busy Java
// goes on acknowledging the requests that it has queued.

const (
	// fenceLimit ends the fence of a command that has died. After about 10 s, Java would drop its clients.
	fenceLimit = 6 * time.Second
	// fenceReserve is how long the fence must still hold after the last batch, for the decision to arrive.
	fenceReserve = 500 * time.Millisecond
	// probeTimeout ends before the fence, so that the error names the stalled node.
	probeTimeout = 2500 * time.Millisecond

	connectionsBehindFence = 16
)

var errFenceExpired = fmt.Errorf("the last copy did not fit into the %v for which Java's clients may be kept waiting. "+
	"Choose a quieter moment, or add --firewall=false: then %s", fenceLimit, lossOfReplace)

// fenceOrder is what a machine does with its fence once it has staged a batch.
type fenceOrder string

const (
	raiseFence fenceOrder = "raise"
	probeJava  fenceOrder = "probe" // wait until the local Java node responds; see [reader.finish]
	checkFence fenceOrder = "check" // the batch is the last, and counts only if the fence has held since it was raised
)

// fenceTool is the part of [firewall.Tool] that a fence needs.
type fenceTool interface {
	Raise(f firewall.Fence, limit time.Duration) (until time.Time, err error)
	Extend(f firewall.Fence, limit time.Duration) (until time.Time, err error)
	Intact(name string) error
	Remove(name string) error
}

// fence keeps all but this command from the local Java node. Safe for concurrent use.
type fence struct {
	mu    sync.Mutex
	tool  fenceTool
	rule  firewall.Fence
	until time.Time // zero unless the rule may exist
	stops []func()
}

func (f *fence) raise(tool fenceTool, rule firewall.Fence) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.tool, f.rule = tool, rule
	until, err := tool.Raise(rule, fenceLimit)
	f.until = cmp.Or(until, time.Now()) // after an error, a part of the rule may be left
	return err
}

// check returns an error unless a fence that was raised has held so far, and will for some more time.
func (f *fence) check(more time.Duration) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.until.IsZero() {
		return nil
	}
	if err := f.tool.Intact(f.rule.Name); err != nil {
		return err
	}
	if time.Until(f.until) < more {
		return errFenceExpired
	}
	return nil
}

// extend gives a machine that knows the decision the time to kill Java. After a gap, check goes on failing.
func (f *fence) extend() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.until.IsZero() || time.Now().After(f.until) {
		return
	}
	until, err := f.tool.Extend(f.rule, fenceLimit)
	if err == nil && time.Now().Before(f.until) {
		f.until = until
	}
}

// lift removes the rule. If that fails, the rule still expires.
func (f *fence) lift() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.until.IsZero() {
		_ = f.tool.Remove(f.rule.Name)
		f.until = time.Time{}
	}
	for _, stop := range f.stops {
		stop()
	}
}

// onLift makes lift call a function, which must be idempotent.
func (f *fence) onLift(stop func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stops = append(f.stops, stop)
}

// fences reports whether Java is fenced. Configs need no fence, because both servers use one database.
func (r *replacement) fences() bool { return r.Firewall && r.hasServices() }

func (r *replacement) checkFirewall(context.Context) error {
	if !r.fences() {
		return nil
	}
	return r.findFirewall(lossOfReplace)
}

func (r *replacement) fenceRule() firewall.Fence {
	ports := []int{r.Config.Port, r.Config.GRPCPort()}
	hasConsole := naming.ParseNacosVersion(r.version).AtLeast(3, 0) && r.JavaProc.Command.Java().SystemProperty("nacos.deployment.type") != "server"
	if port, err := strconv.Atoi(cmp.Or(r.Config.Raw.Value("nacos.console.port"), "8080")); hasConsole && err == nil {
		ports = append(ports, port) // its writes do not pass the other ports
	}
	return firewall.Fence{Name: r.ruleName() + "_f", Host: r.ruleHost(), Except: ownSource, Ports: ports}
}

// updateFence does what a batch orders.
func (r *replacement) updateFence(ctx context.Context, b *batch) error {
	r.shortLived.update(b)
	switch b.Fence {
	case raiseFence:
		r.pausedAt = time.Now()
		defer r.sendHeartbeats(ctx)
		return r.fence.raise(r.tool, r.fenceRule())
	case probeJava:
		r.sendHeartbeats(ctx)
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		if _, err := r.java.State(ctx); err != nil {
			return fmt.Errorf("its Java node does not respond, and may hold writes that the copy lacks: %w", err)
		}
	case checkFence:
		return r.fence.check(fenceReserve)
	}
	return nil
}

// sendHeartbeats sends them as a member. Java would forward a client's heartbeat to another node, into the fence.
func (r *replacement) sendHeartbeats(ctx context.Context) {
	asMember := r.java.WithHeader("User-Agent", "Nacos-Server:v"+r.version).SyncAPI(r.version)
	r.fence.onLift(r.shortLived.keepAlive(context.WithoutCancel(ctx), asMember))
}

// clientBehindFence returns a client of the local Java node that the fence admits.
func (r *replacement) clientBehindFence() *nacosclient.Client {
	options := r.clientOptions()
	if r.fences() {
		options.HTTP = &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: 2 * connectionsBehindFence,
			DialContext:         func(ctx context.Context, _, address string) (net.Conn, error) { return dialAsOwn(ctx, address) },
		}}
	}
	return nacosclient.New(r.Config.Self().String(), options)
}

// extendFenceAtDecision does so at once, because a machine that hangs delays the steps of the others by seconds.
func (r *replacement) extendFenceAtDecision(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	isDecided := func() bool {
		do, _ := r.next(r.peers.all())
		return do == follow
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		_ = r.peers.changed.WaitUntil(ctx, isDecided) // stop may overtake the decision
		if isDecided() {
			r.fence.extend()
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// killJava kills Java behind the fence. If the fence has failed since the decision, a standalone server stays
// with Java. A member of a cluster must follow the others, and so can only report that.
func (r *replacement) killJava(pid int) error {
	r.breach = r.fence.check(0)
	if r.breach != nil && len(r.peers.members) == 1 {
		return errors.Join(fmt.Errorf("the switch is called off, and Java serves: %w", r.breach), r.stepBack())
	}
	r.killedAt = time.Now()
	return r.Kill(pid)
}
