package replication

import "nactor/internal/naming"

// missedWithdrawals returns the tombstones of the publications that a peer still lists, with the
// publications that now have their addresses. A peer normally gets them by its own exchange. On a thin
// link that can outlast the tombstones, and the peer would then bring the instances back.
func (r *Replicator) missedWithdrawals(key naming.Key, theirs []naming.Registration) (out []naming.Registration) {
	for i := range theirs {
		p := theirs[i].Publication
		if p == nil || p.Withdrawn() {
			continue
		}
		if tombstone, ok := r.cfg.Views.Withdrawal(key, p.Client); ok && tombstone.Publication.Supersedes(p) {
			out = append(append(out, r.successors(key, p)...), tombstone)
		}
	}
	return out
}

// successors returns the publications that are listed at the addresses of p.
func (r *Replicator) successors(key naming.Key, p *naming.Publication) (out []naming.Registration) {
	v, seen := r.cfg.Views.View(key), map[naming.Client]bool{}
	if v == nil {
		return nil
	}
	for _, old := range p.Instances {
		for _, in := range naming.AtHost(v.Instances, old.IP, old.Port) {
			if in.Published() && !seen[*in.Client] {
				seen[*in.Client] = true
				next := v.Publications.Find(in.Client).Registration()
				next.SilentSince = r.cfg.Views.ProcessLost(in.Client.Node)
				out = append(out, next)
			}
		}
	}
	return out
}
