package distro

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Departure is what [Witness.Leave] has made of the peers of [PersistentGroup].
type Departure struct {
	Seated   bool     // the stopping node is a peer
	NoQuorum bool     // until a node runs at its address again
	Added    []string // for [ReleaseSeats]
	Dropped  []string // other peers, which did not run
}

// Leave prepares [PersistentGroup] for the stop of this node, whose raft address is self. The group keeps
// its quorum: other witnesses among the members are added if needed. If that is not enough, the group
// shrinks to the running Java nodes instead. The changes are recorded in d, also after an error.
//
// With wantsSeat, self becomes a peer if possible. A Java node that starts there reads the group before
// it could join it ([PrepareJoin]). If that read fails, it misses services until it restarts.
func (w *Witness) Leave(ctx context.Context, leader, self string, members []string, wantsSeat bool, d *Departure) error {
	w.leaving.Store(true)
	for { // check each change, because another node may be stopping too
		peers, err := RaftPeers(ctx, leader, PersistentGroup)
		if err != nil {
			return err
		}
		running := probePeers(ctx, slices.Concat(peers, members), leader, self)
		next := peersAfterStop(peers, self, running, wantsSeat)
		if slices.Equal(next, peers) {
			d.Seated = slices.Contains(peers, self)
			d.NoQuorum = d.Seated && !running.areMajorityOf(peers)
			return nil
		}
		// A change may take effect although its request fails.
		d.Added = append(d.Added, except(next, slices.Concat(peers, d.Added))...)
		d.Dropped = append(d.Dropped, except(peers, slices.Concat(next, d.Dropped, []string{self}))...)
		if err := changeRaftPeers(ctx, leader, PersistentGroup, next); err != nil {
			return err
		}
	}
}

// Leaving reports whether [Witness.Leave] was called.
func (w *Witness) Leaving() bool { return w.leaving.Load() }

// ReleaseSeats removes the peers that [Witness.Leave] has added, after Nactor has started at self again.
// Otherwise the Java nodes would depend on their votes. It fails while a peer does not run, because that
// one may have been stopped for a downgrade, and needs its seat and the votes of the others.
func ReleaseSeats(ctx context.Context, leader, self string, added []string) error {
	peers, err := RaftPeers(ctx, leader, PersistentGroup)
	next := except(peers, added)
	if err != nil || len(next) == len(peers) {
		return err
	}
	running := probePeers(ctx, peers, leader, self)
	if len(except(running.java, added)) < len(running.java) {
		return nil // a Java node has taken one of the seats
	}
	if down := except(peers, slices.Concat(running.java, running.witnesses, []string{self})); len(down) > 0 {
		return fmt.Errorf("the peers %v do not run", down)
	}
	return changeRaftPeers(ctx, leader, PersistentGroup, next)
}

func except(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

// voters are the raft addresses at which a node will go on voting.
type voters struct{ java, witnesses []string }

// recruitMessage is in a witness's response to a request that it does not serve.
const recruitMessage = "this is a Nactor node, which keeps the quorum when it stops"

func (v voters) areMajorityOf(peers []string) bool {
	count := 0
	for _, p := range peers {
		if slices.Contains(v.java, p) || slices.Contains(v.witnesses, p) {
			count++
		}
	}
	return 2*count > len(peers)
}

// peersAfterStop returns the peers that a group should have when the witness self stops.
func peersAfterStop(peers []string, self string, running voters, wantsSeat bool) []string {
	if !wantsSeat && !slices.Contains(peers, self) {
		return peers
	}
	next := slices.Clone(peers)
	for _, p := range append([]string{self}, running.witnesses...) {
		if !slices.Contains(next, p) {
			next = append(next, p)
		}
		if running.areMajorityOf(next) {
			return next
		}
	}
	if running.areMajorityOf(peers) || wantsSeat && len(peers) == 2 { // two peers need each other, as two Java nodes do
		return peers
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return !slices.Contains(running.java, p) })
}

// AnyJava reports whether a Java node responds at the raft port of one of the members.
func AnyJava(ctx context.Context, members []string) bool {
	var addresses []string
	for _, m := range members {
		addresses = append(addresses, MemberAt(m).RaftAddress())
	}
	return len(probePeers(ctx, addresses, "", "").java) > 0
}

// probePeers finds out what runs at raft addresses other than self. The witness of a stopping node does
// not count.
func probePeers(ctx context.Context, addresses []string, leader, self string) voters {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	addresses = slices.Compact(slices.Sorted(slices.Values(except(addresses, []string{self}))))
	errs := make([]error, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		if address != leader {
			wg.Go(func() { _, _, errs[i] = RaftLeader(ctx, address, PersistentGroup) })
		}
	}
	wg.Wait()
	var running voters
	for i, address := range addresses {
		switch status.Code(errs[i]) {
		case codes.OK:
			running.java = append(running.java, address)
		case codes.Unimplemented:
			running.witnesses = append(running.witnesses, address)
		}
	}
	return running
}
