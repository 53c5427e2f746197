package quorum

import (
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/sys/wake"
	"nactor/persistence/records"

	"github.com/hashicorp/raft"
)

// watchers holds this process's settings caches and the pending notifications about settings and
// documents. Repeated changes are coalesced into one notification.
type watchers struct {
	signal wake.Signal

	mu       sync.Mutex
	settings []*records.Settings
	reload   bool
	names    map[string]bool
}

func (f *watchers) add(s *records.Settings) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.settings = append(f.settings, s)
}

func (f *watchers) markChanged(reload bool, names []string) {
	f.mu.Lock()
	f.reload = f.reload || reload
	for _, n := range names {
		if f.names == nil {
			f.names = map[string]bool{}
		}
		f.names[n] = true
	}
	f.mu.Unlock()
	f.signal.Send()
}

// take returns and clears the pending work: the settings to reload and the documents that changed.
func (f *watchers) take() (settings []*records.Settings, names []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.reload {
		settings = slices.Clone(f.settings)
	}
	names = slices.Sorted(maps.Keys(f.names))
	f.reload, f.names = false, nil
	return settings, names
}

// notifyWatchers delivers pending notifications until Close.
func (r *Store) notifyWatchers() {
	for {
		select {
		case <-r.watchers.signal:
		case <-r.ctx.Done():
			return
		}
		settings, names := r.watchers.take()
		for _, s := range settings {
			if err := s.Reload(r.ctx); err != nil && r.ctx.Err() == nil {
				r.opt.Logger.Error("cannot reload the settings", "err", err)
			}
		}
		for _, n := range names {
			if err := r.DocumentLog.NotifyDocument(n); err != nil && r.ctx.Err() == nil {
				r.opt.Logger.Error("cannot reload a document", "err", err)
			}
		}
	}
}

// broadcastCommit sends the commit index to the followers as soon as it advances, while this node
// is the leader. Raft would send it with its next message, up to 100 ms later, and a follower
// cannot acknowledge its own write until then. The message is an empty AppendEntries, which the
// leader of a term may safely send at any time: it only states that the leader has this entry and
// that it is committed. broadcastCommit runs until Close.
func (r *Store) broadcastCommit() {
	var busy sync.Map // ids of members with a request in flight
	for {
		select {
		case <-r.commitAdvanced:
		case <-r.ctx.Done():
			return
		}
		var last raft.Log
		before := r.raft.CurrentTerm()
		at := r.raft.CommitIndex()
		if r.raft.State() != raft.Leader || r.raft.CurrentTerm() != before || r.entry(at, &last) != nil || last.Term != before {
			continue
		}
		for _, m := range r.Peers() {
			if m.ID == r.id.Store {
				continue
			}
			if _, waiting := busy.LoadOrStore(m.ID, true); waiting {
				continue // its response triggers the next broadcast
			}
			r.calls.Go(func() {
				defer func() {
					busy.Delete(m.ID)
					if r.raft.CommitIndex() > at {
						r.commitAdvanced.Send()
					}
				}()
				r.sendCommit(m, &last)
			})
		}
	}
}

// sendCommit tells a follower that an entry is committed. One that was not needed for the quorum rejects
// that if the entry is still on its way, so it is repeated until raft's next message is due.
func (r *Store) sendCommit(to Server, e *raft.Log) {
	q := raft.AppendEntriesRequest{Term: e.Term, PrevLogEntry: e.Index, PrevLogTerm: e.Term, LeaderCommitIndex: e.Index}
	for pause := time.Millisecond; r.appendNothing(to, q) && pause < retryInterval; pause *= 2 {
		if wake.Sleep(r.ctx, pause) != nil || r.raft.CommitIndex() > e.Index {
			return
		}
	}
}

// appendNothing sends an AppendEntries without entries. It ignores errors: raft's own messages follow, and
// raft reports it if they fail too.
func (r *Store) appendNothing(to Server, q raft.AppendEntriesRequest) (rejected bool) {
	self := []byte(r.id.Store)
	q.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
	var response raft.AppendEntriesResponse
	err := r.transport.AppendEntries(raft.ServerID(to.ID), raft.ServerAddress(to.Addr), &q, &response)
	return err == nil && !response.Success
}
