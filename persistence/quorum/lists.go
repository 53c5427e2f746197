package quorum

import (
	"context"
	"strings"
	"sync"

	"nactor/internal/errdefs"
	"nactor/persistence/transport"
)

// MemberLists asks nodes for their [Options.MemberList], and returns the lists by node id. Only nodes
// that respond have an entry. It is empty if the node has no list, and nil if that is too long to report.
func (r *Store) MemberLists(ctx context.Context, nodes []Server) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, r.opt.Timeout/3)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	lists := map[string][]string{}
	for _, s := range nodes {
		all.Go(func() {
			b, err := r.serveList(s.ID), error(nil)
			if s.ID != r.id.Store {
				b, err = r.transport.Call(ctx, s.ID, s.Addr, encodeRequest(opList, s.ID))
			}
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if err := decodeResponse(b); err == nil {
				lists[s.ID] = strings.Fields(string(b[2:]))
			} else if errdefs.KindOf(err) == errdefs.KindInvalid {
				lists[s.ID] = nil
			}
		})
	}
	all.Wait()
	return lists
}

// serveList returns the response to a request for the list of the node with an id.
func (r *Store) serveList(id string) []byte {
	if id != r.id.Store || r.opt.MemberList == nil {
		return encodeResponse(errdefs.Unavailable("node %s has no member list of node %.64q", r.id.Store, id))
	}
	b := append(encodeResponse(nil), strings.Join(r.opt.MemberList(), " ")...)
	if len(b) > transport.MaxResponse {
		return encodeResponse(errdefs.Invalid("the member list is too long"))
	}
	return b
}
