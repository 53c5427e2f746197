package quorum

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"nactor/internal/errdefs"
	"nactor/persistence"
	"nactor/persistence/entries"
	"nactor/persistence/records"
	"nactor/persistence/voters"
)

// A node exchanges messages only with nodes of its own store: those that have the store's id, and
// those that it knows as members. Node ids are unique and a node never changes its store, so the
// second test also serves for nodes that have no store id, because they were down when the store
// got it.

// identity says which store a replica belongs to.
type identity struct {
	binding sync.Mutex             // held while an empty node adopts an id, or bootstraps
	storeID atomic.Pointer[string] // nil while it is unknown
	known   sync.Map               // ids of the nodes in the raft configurations that this process has seen
	denials sync.Map               // ids of the nodes that did not know this one when it last pinged them
	stable  raft.StableStore
}

// keyAdopted holds the id of the store that added this node. It is needed until the log has
// delivered the document with that id.
var keyAdopted = []byte("nactor-store")

// loadIdentity reads the store's id, and the members in the log and the snapshots. Raft must have
// been started.
func (r *Store) loadIdentity(stable raft.StableStore, snapshots raft.SnapshotStore) error {
	r.stable = stable
	adopted, err := stable.Get(keyAdopted)
	if err != nil && !notFound(err) {
		return err
	}
	if len(adopted) > 0 && r.HasState() { // a node that never got an entry is free again
		r.storeID.CompareAndSwap(nil, new(string(adopted)))
	} else if len(adopted) > 0 {
		if err := stable.Set(keyAdopted, nil); err != nil {
			return err
		}
	}
	retained, err := snapshots.List()
	if err != nil {
		return err
	}
	for _, s := range retained {
		r.remember(s.Configuration)
	}
	first, err := r.logs.FirstIndex()
	if err != nil {
		return err
	}
	var e raft.Log
	for i := first; r.entry(i, &e) == nil; i++ {
		if e.Type != raft.LogConfiguration {
			continue
		}
		c, err := entries.DecodeConfiguration(e.Data)
		if err != nil {
			return err
		}
		r.remember(c)
	}
	return r.refreshIdentity()
}

func (r *Store) remember(c raft.Configuration) {
	for _, s := range c.Servers {
		r.known.Store(string(s.ID), true)
	}
}

// refreshIdentity takes the id from the database, and the members from raft.
func (r *Store) refreshIdentity() error {
	r.remember(r.configuration())
	for _, name := range []string{voters.ClusterDocument, voters.StoreDocument} {
		id, _, err := r.Document(name)
		if err != nil {
			return err
		}
		if len(id) > 0 {
			r.storeID.Store(new(string(id)))
			break
		}
	}
	return nil
}

// StoreID returns the id of the store that this node belongs to, or "" if it knows none yet.
func (r *Store) StoreID() string { return *cmp.Or(r.storeID.Load(), new("")) }

// Knows reports whether a node is, or was, a member of this node's store. A former member is
// known from the log and the snapshots, or by the record of its last write.
func (r *Store) Knows(id string) bool {
	if _, denied := r.denials.Load(id); denied && r.StoreID() == "" {
		return false
	}
	if _, seen := r.known.Load(id); seen || r.isMember(raft.ServerID(id)) {
		return true
	}
	return r.hasWritten(id)
}

func (r *Store) hasWritten(id string) bool {
	last, err := r.machine.LastOutcome(id)
	return err == nil && last.Origin.Start > 0
}

// CheckMembership asks nodes whether they know this one. Until this node has a store id, it forgets those
// that deny it: a log of 0.3.0 may have added a node of another store.
func (r *Store) CheckMembership(ctx context.Context, nodes []Server) {
	var all sync.WaitGroup
	for _, s := range nodes {
		all.Go(func() {
			if err := r.ping(ctx, s); err == nil {
				r.denials.Delete(s.ID)
			} else if errdefs.KindOf(err) == errdefs.KindInvalid {
				r.denials.Store(s.ID, true)
			}
		})
	}
	all.Wait()
}

// servePing responds to a node's ping. A leader pings a node before it adds it, so only one store
// can add an empty node.
func (r *Store) servePing(from string) error {
	err := r.admit(from)
	if err != nil && !r.Knows(from) && r.CaughtUp() {
		return errdefs.Invalid("%w", err)
	}
	return err
}

// Identify gives the store an id if it has none, and makes this node one that [Store.Knows] for
// good. It does nothing if both are done.
func (r *Store) Identify(ctx context.Context) error {
	if r.StoreID() == "" {
		_, err := r.PutDocument(ctx, voters.StoreDocument, 0, []byte(voters.NewID(r.id.Created)))
		if !errors.Is(err, persistence.ErrConflict) { // otherwise another member was faster
			return err
		}
	}
	if r.hasWritten(r.id.Store) {
		return nil
	}
	return records.Barrier(ctx, r)
}

// admit returns an error unless this node may exchange messages with another. An empty node joins
// the store of the first node that it admits, and from then on rejects all other stores.
func (r *Store) admit(id string) error {
	if err := r.opt.CheckPeer(id); err != nil || r.opt.StoreOf == nil || r.Knows(id) {
		return err
	}
	theirs := r.opt.StoreOf(id)
	if theirs == "" {
		return errors.New("it is not known to belong to this node's cluster")
	}
	r.binding.Lock()
	defer r.binding.Unlock()
	switch own := r.StoreID(); {
	case own != "" && own != theirs:
		return fmt.Errorf("it belongs to cluster %s, and this node to %s", theirs, own)
	case own != "" || r.Knows(r.id.Store):
		return nil
	}
	if err := r.stable.Set(keyAdopted, []byte(theirs)); err != nil {
		return err
	}
	r.storeID.Store(&theirs)
	r.opt.Logger.Info("joining a cluster", "cluster", theirs, "through", id)
	r.opt.OnIdentity()
	return nil
}
