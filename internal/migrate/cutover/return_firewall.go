package cutover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/settings"
	"nactor/internal/sys/firewall"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
)

// The steps of a return that keep clients out until Java is complete.

func (r *rollback) rule(ctx context.Context) firewall.Rule {
	// A machine may send from another address than the listed one.
	members := append(r.peers.sources(), netip.MustParseAddr("127.0.0.1"), netip.IPv6Loopback())
	for _, m := range r.peers.members {
		lookup, cancel := context.WithTimeout(ctx, exchangeTimeout)
		listed, _ := net.DefaultResolver.LookupNetIP(lookup, "ip", m.Host) // its votes have shown its address too
		cancel()
		members = append(members, listed...)
	}
	if route, err := net.Dial("udp", r.Config.Self().String()); err == nil { // which sends nothing
		members = append(members, route.LocalAddr().(*net.UDPAddr).AddrPort().Addr())
		route.Close()
	}
	for i, ip := range members {
		members[i] = ip.Unmap().WithZone("")
	}
	slices.SortFunc(members, netip.Addr.Compare)
	// Java's nodes do not query each other for lists, but a 1.x client or a proxy on their machines does.
	get := "GET " + strings.TrimSuffix(r.Config.ContextPath, "/")
	lists := []string{get + "/v1/ns/instance/list", get + "/v2/ns/instance/list"} // the command itself uses v3's
	// Java's nodes do not use the gRPC port, so that is closed to them too.
	return firewall.Rule{Name: r.ruleName(), Host: r.ruleHost(), Ports: []firewall.Port{
		{Number: r.Config.Port, Except: slices.Compact(members), Requests: lists},
		{Number: r.Config.GRPCPort(), Except: []netip.Addr{ownSource}},
	}}
}

const (
	// closeTimeout limits the wait for the other machines.
	closeTimeout = 5 * time.Second
	// drainTime lets the last acknowledged writes reach the disks of all nodes.
	drainTime = time.Second
)

// closePorts returns once no machine accepts clients, so that no write follows the stop of a node.
func (r *rollback) closePorts(ctx context.Context) (string, error) {
	s := r.situation()
	s.javaHere = r.JavaPID() != 0
	how := s.answer(howToClose)
	switch how {
	case alreadyClosed:
		r.guardRule(r.rule(ctx))
		r.peers.take(ctx, closed)
		return "already closed", nil
	case leaveOpen:
		return "left open, because Java already runs", nil
	}
	if err := r.findFirewall(lossOfReturn); err != nil {
		return "", err
	}
	isFirstSave := how == saveAndClose
	if isFirstSave {
		if err := r.saveInstances(); err != nil {
			return "", err
		}
	}
	rule := r.rule(ctx)
	if err := machine.ClosePorts(r.Home, r.tool, rule); err != nil {
		return "", err
	}
	r.guardRule(rule)
	r.found.known |= portsClosed
	closedAt := time.Now()
	r.peers.take(ctx, closed)
	r.awaitOthers(ctx, closeTimeout, closed)
	r.disconnectClients()
	if err := wake.Sleep(ctx, drainTime); err != nil {
		return "", err
	}
	result := fmt.Sprintf("%d and %d, with %s", r.Config.Port, r.Config.GRPCPort(), r.tool)
	if isFirstSave && time.Since(closedAt) < 2*drainTime { // later, instances with short timeouts are gone
		return result, r.saveInstances()
	}
	return result, nil
}

// guardRule adds the rule again if a reload of the firewall flushes it, until [rollback.stopGuard].
func (r *rollback) guardRule(rule firewall.Rule) {
	ctx, cancel := context.WithCancel(r.Decided)
	check := func() {
		// The operator who removes the rule by hand removes its record too.
		if r.tool.Intact(rule.Name) != nil && machine.RecordsClosedPorts(r.Home) {
			r.flushedAt = append(r.flushedAt, time.Now().Format(time.TimeOnly))
			_ = r.tool.Add(rule) // the next check tries again
		}
	}
	var guard sync.WaitGroup
	guard.Go(func() {
		for wake.Sleep(ctx, pollInterval) == nil {
			check()
		}
		check()
	})
	r.stopGuard = func() {
		cancel()
		guard.Wait()
	}
}

// errFlushed returns an error if clients could reach a server that was stopping or incomplete.
func (r *rollback) errFlushed() error {
	if r.flushedAt == nil {
		return nil
	}
	return fmt.Errorf("the return has finished, but the firewall rule was found flushed, and added again, at %s. "+
		"Just before, clients may have got incomplete lists, and their changes may be lost", someOf(r.flushedAt))
}

// disconnectClients makes idle gRPC clients run into the rule now. A Java SDK that does so in its own
// health check later reconnects twice, and can lose a registration that it redoes in between.
func (r *rollback) disconnectClients() {
	if pid := r.NactorPID(); pid != 0 {
		_ = r.Env.Signal(pid, machine.ProbeClients) // it may have exited
	}
}

// awaitOthers waits for a limited time until the commands that still run have reached a stance.
func (r *rollback) awaitOthers(ctx context.Context, timeout time.Duration, s stance) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_ = r.peers.changed.WaitUntil(ctx, func() bool { // the others go on without a late machine
		votes := r.peers.all()
		return !slices.ContainsFunc(r.peers.others(), func(i int) bool { return r.peers.runs(i) && !votes[i].reached(s) })
	})
}

// retrySnapshotSoon is a flag for Java, whose first request for a Distro snapshot fails unless another
// node is up. The retry overwrites the node's own clients, so it must come before them.
const retrySnapshotSoon = "-Dnacos.core.protocol.distro.data.load.retryDelayMs=1000"

// retrySnapshotSoonBefore22 is for Nacos 2.0 and 2.1, where this setting replaces the other, by default with a minute.
const retrySnapshotSoonBefore22 = "-Dnacos.naming.clean.loadDataRetryDelayMillis=1000"

// lateStartTimeout is how long the other Java nodes may take after the local one.
const lateStartTimeout = 2 * time.Minute

// awaitCluster waits until the local Java node has its snapshot, and the others have started too.
func (r *rollback) awaitCluster(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, lateStartTimeout)
	defer cancel()
	log := r.JavaLog(javahome.DistroFile)
	for len(r.peers.members) > 1 && awaitsSnapshot(log) {
		if wake.Sleep(wait, restoreRetry) != nil {
			fmt.Fprintf(r.Out, "(Java has not got a snapshot from another node: see %s) ", log)
			break
		}
	}
	r.peers.take(ctx, started)
	r.awaitOthers(ctx, lateStartTimeout, started)
}

// awaitsSnapshot reports whether Java's log shows that it has not loaded its first Distro snapshot. No API does.
func awaitsSnapshot(path string) bool {
	const tail = 1 << 20
	log, err := os.Open(path)
	if err != nil {
		return false
	}
	defer log.Close()
	_, _ = log.Seek(-tail, io.SeekEnd) // it may be shorter
	text, _ := io.ReadAll(log)
	last := bytes.LastIndex(text, []byte("[DISTRO-INIT]"))
	return last >= 0 && !bytes.HasPrefix(text[last:], []byte("[DISTRO-INIT] load snapshot data")) // "success", or "failed" for good
}

// startedMembers returns those that open their ports once this machine has finished.
func (r *rollback) startedMembers() []settings.Peer {
	all, votes := []settings.Peer{r.Config.Self()}, r.peers.all()
	for _, i := range r.peers.others() {
		if r.peers.runs(i) && votes[i].reached(started) {
			all = append(all, r.peers.members[i])
		}
	}
	return all
}

// servesClients reports whether a member runs Java with open ports.
func (r *rollback) servesClients(ctx context.Context, member settings.Peer) bool {
	grpc := settings.Peer{Host: member.Host, Port: (&settings.Config{Port: member.Port}).GRPCPort()}
	conn, err := network.Of(ctx).Dial(ctx, grpc.String(), exchangeTimeout)
	if err != nil {
		return false
	}
	conn.Close()
	return r.runsJava(ctx, member)
}

// openPorts opens them at once if the machine that has given Java the services has checked this node.
// A late one first has to list what a serving node lists.
func (r *rollback) openPorts(ctx context.Context) (string, error) {
	if r.should(whetherCatchUp) {
		if err := r.catchUp(ctx); err != nil && (!r.should(whetherLoseData) || ctx.Err() != nil) {
			return "", fmt.Errorf("%w\nTo open them regardless, run the command again with --force", err)
		}
	}
	r.stopGuard()
	if r.flushedAt != nil { // the guard may have added the rule just before the operator removed its record
		_ = r.tool.Remove(r.ruleName()) // OpenPorts reports a recorded rule that stays
	}
	r.openedAt = time.Now()
	return "clients can connect", machine.OpenPorts(r.Home)
}

func (r *rollback) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lateStartTimeout)
	defer cancel()
	return wake.Retry(ctx, pollInterval, func() error {
		i := slices.IndexFunc(r.peers.members, func(m settings.Peer) bool { return r.servesClients(ctx, m) })
		s := r.situation()
		s.known.set(javaServesClients, i >= 0)
		s = s.probedFor(howToCatchUp, completionFound, func() bool { return r.findCompletionMarker(ctx) })
		switch s.answer(howToCatchUp) {
		case yes:
			return nil
		case no:
			return fmt.Errorf("no machine has given Java the services yet: run this command on %s too", r.peers.members[coordinator])
		}
		other := r.clientOf(r.peers.members[i])
		defer other.Close()
		theirs, theirErr := other.SyncAPI(r.version).Lister(ctx)
		ours, ourErr := r.java.SyncAPI(r.version).Lister(ctx)
		if err := errors.Join(theirErr, ourErr); err != nil {
			return err
		}
		if err := awaitSubset(ctx, theirs, ours, nil); err != nil {
			return fmt.Errorf("compare with the Java node %s: %w", r.peers.members[i], err)
		}
		return nil
	})
}

// reportClosedPorts is for a command that fails. An incomplete server does more harm than none, so the rule stays.
func (c *command) reportClosedPorts() {
	if rule := machine.FindClosedPorts(c.Home); rule != nil {
		fmt.Fprintf(c.Out, "A firewall rule keeps clients from this node until nactor upgrade return or replace succeeds. To let them in now, run:\n  %s\n",
			rule.OpenLine())
	}
}
