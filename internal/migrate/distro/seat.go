package distro

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// ReserveSeat makes the raft address self of this stopping node a peer of [PersistentGroup], and
// reports whether it is one. A Java node that starts there reads the group before it could join it
// ([PrepareJoin]). If that read fails, it misses services until it restarts.
//
// The group keeps its quorum after the stop: other witnesses among the members are added if needed.
// If that is not enough, the group shrinks to the running Java nodes instead.
func (w *Witness) ReserveSeat(ctx context.Context, leader, self string, members []string) (seated bool, err error) {
	w.leaving.Store(true)
	for { // check each change, because another node may be stopping too
		peers, err := RaftPeers(ctx, leader, PersistentGroup)
		if err != nil {
			return false, err
		}
		next := peersAfterStop(peers, self, probePeers(ctx, slices.Concat(peers, members), leader))
		if slices.Equal(next, peers) {
			return slices.Contains(peers, self), nil
		}
		if err := changeRaftPeers(ctx, leader, PersistentGroup, next); err != nil {
			return false, err
		}
	}
}

// voters are the raft addresses at which a node will go on voting.
type voters struct{ java, witnesses []string }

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
func peersAfterStop(peers []string, self string, running voters) []string {
	next := slices.Clone(peers)
	for _, p := range append([]string{self}, running.witnesses...) {
		if !slices.Contains(next, p) {
			next = append(next, p)
		}
		if running.areMajorityOf(next) {
			return next
		}
	}
	if running.areMajorityOf(peers) || len(peers) == 2 { // two peers need each other, as two Java nodes do
		return peers
	}
	return slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return !slices.Contains(running.java, p) })
}

// probePeers finds out what runs at raft addresses. The witness of a stopping node does not count.
func probePeers(ctx context.Context, addresses []string, leader string) voters {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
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
