package quorum

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
)

// lockMembers serializes the leader's membership changes. Raft has one call to add a voter and to
// change its address, so a change of address would undo a concurrent removal.
func (r *Store) lockMembers(ctx context.Context, change func() error) error {
	select {
	case r.changingMembers <- struct{}{}:
		defer func() { <-r.changingMembers }()
		return change()
	case <-ctx.Done():
		return errdefs.Unavailable("another membership change is in progress: %w", ctx.Err())
	}
}

// UpdateAddresses records the members' current addresses in the raft configuration, which is all
// that a restarted node knows of a member that is down. Call it on the leader. A member at the
// address of another that is not known to have moved is an error, which does not stop the rest.
func (r *Store) UpdateAddresses(ctx context.Context) error {
	return r.lockMembers(ctx, func() error {
		var errs []error
		for _, m := range r.Peers() {
			errs = append(errs, r.setAddress(ctx, m))
		}
		return errors.Join(errs...)
	})
}

// setAddress makes a node a voter with an address. Raft rejects an address that another member has,
// so one that has moved away gets a placeholder until its own turn: two nodes may have swapped.
func (r *Store) setAddress(ctx context.Context, s Server) error {
	set := func(id, addr string) error {
		return r.awaitMembers(ctx, func() raft.Future {
			return r.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), 0, r.opt.Timeout)
		})
	}
	for _, holder := range r.configuration().Servers {
		id := string(holder.ID)
		if string(holder.Address) != s.Addr {
			continue
		}
		if id == s.ID {
			return nil
		}
		if current, known := r.opt.AddressOf(id); !known || current == s.Addr {
			return errdefs.Invalid("node %s is at %s, which is still the address of member %s; remove that member first", s.ID, s.Addr, id)
		}
		if err := set(id, "moved:"+id); err != nil {
			return err
		}
	}
	return set(s.ID, s.Addr)
}
