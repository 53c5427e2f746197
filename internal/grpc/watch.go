package grpc

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// WatchLimits bounds the fuzzy watches of a connection. Zero means Nacos's default.
type WatchLimits struct {
	Patterns int // per connection
	Matches  int // per pattern
}

// Values of the watchType field.
const (
	opWatch       = "WATCH"
	opCancelWatch = "CANCEL_WATCH"
)

// maxChanged is how many changed names a watch queues. Beyond that it lists all names again.
const maxChanged = 256

const (
	maxStaleBytes = 1 << 20 // per connection, for pushes that remove keys which the client claims
	pushOverhead  = 400     // approximate bytes of a queued push, without its key
)

// watch is a fuzzy watch: it reports the names that match a pattern as they come and go. It sends
// one push at a time, so that a retry cannot overtake a later change.
type watch struct {
	client  *client
	of      *watchable
	pattern pattern
	user    auth.Identity // empty if authentication is off
	limit   int           // of len(known)

	// Guarded by the watchIndex's mu.
	changed  []auth.Resource
	overflow bool

	// Guarded by the client's watchMu.
	known      map[string]bool // the keys that the client has once the outbox is delivered
	outbox     []watchPush
	pendingID  string      // request ID of outbox[0], once it has been sent
	retryAt    time.Time   // when to send it again
	retry      *time.Timer // wakes the sender at retryAt
	staleBytes int         // its share of maxStaleBytes
}

func (c *client) watchConfigs(_ context.Context, r *request) (response, error) {
	return c.watch(r, watchableConfigs, c.server.cfg.ConfigWatches)
}

func (c *client) watchServices(_ context.Context, r *request) (response, error) {
	return c.watch(r, watchableServices, c.server.cfg.ServiceWatches)
}

// watchCost is the memory of a watch that matches some hundred names.
const watchCost = 32 << 10

// watch starts, renews or cancels a fuzzy watch. Clients renew it after a reconnect and every few
// minutes, with the keys they have.
func (c *client) watch(r *request, of *watchable, limits WatchLimits) (response, error) {
	p, err := parsePattern(r.Pattern)
	if err != nil {
		return response{}, err
	}
	if r.WatchType != opWatch && r.WatchType != opCancelWatch {
		return response{}, errdefs.Invalid("watchType must be %s or %s", opWatch, opCancelWatch)
	}
	c.watchMu.Lock()
	defer c.watchMu.Unlock()
	c.removeWatches(func(w *watch) bool { return w.of == of && w.pattern == p })
	if r.WatchType == opCancelWatch || c.closed.Load() {
		return response{}, nil
	}
	if limit := cmp.Or(limits.Patterns, 20); len(c.watches) >= limit {
		return response{
			ErrorCode: codeTooManyPatterns, Message: fmt.Sprintf("this client has reached the limit of %d fuzzy watch patterns", limit),
		}, nil
	}
	if len(c.watches) == c.mostWatches {
		if err := c.transport.holding.Subscribe(watchCost); err != nil {
			return response{}, err
		}
		c.mostWatches++
	}
	w := &watch{client: c, of: of, pattern: p, user: r.account(), limit: cmp.Or(limits.Matches, 500), known: map[string]bool{}}
	w.claim(r.Received)
	c.watches = append(c.watches, w)
	c.server.watches.add(w) // before the names are read, so that no change is missed
	complete := w.resync(r.Initializing)
	c.wake()
	if !complete { // as in Nacos, the watch stays
		return response{
			ErrorCode: codeTooManyMatches, Message: fmt.Sprintf("the pattern matches more than %d names: use a narrower one", w.limit),
		}, nil
	}
	return response{}, nil
}

// claim records the keys that the client says it has. Each stale one becomes a push, so they have a
// budget; the client reports the rest again when it renews the watch. c.watchMu must be held.
func (w *watch) claim(keys []string) {
	s, budget := w.client.server, maxStaleBytes
	for _, other := range w.client.watches {
		budget -= other.staleBytes
	}
	// The client may have more keys than the limit, from other patterns or another node.
	for _, key := range keys[:min(len(keys), w.limit+maxChanged)] {
		r, ok := w.of.parse(key)
		if !ok || !w.pattern.matches(r) {
			continue
		}
		if !w.visible(r) {
			merelyMissing := s.canRead(w.user, r) && !w.of.deleted(&s.cfg, r) // the store may wait for its restore
			if merelyMissing || w.staleBytes+len(key)+pushOverhead > budget {
				continue
			}
			w.staleBytes += len(key) + pushOverhead
		}
		w.known[key] = true
	}
}

// removeWatches ends the watches that match. c.watchMu must be held.
func (c *client) removeWatches(match func(*watch) bool) {
	for _, w := range c.watches {
		if match(w) {
			c.server.watches.remove(w)
		}
	}
	c.watches = slices.DeleteFunc(c.watches, match)
}

func (c *client) closeWatches() {
	c.watchMu.Lock()
	defer c.watchMu.Unlock()
	c.removeWatches(func(*watch) bool { return true })
}

// visible reports whether a name exists and the user may read it.
func (w *watch) visible(r auth.Resource) bool {
	s := w.client.server
	return w.of.exists(&s.cfg, r) && s.canRead(w.user, r)
}

// resync queues the difference between all visible names and the known ones. It reports whether
// they all fit in the limit.
func (w *watch) resync(initial bool) (complete bool) {
	gone := w.known
	w.known = map[string]bool{}
	var added []string
	for _, r := range w.of.find(&w.client.server.cfg, w.pattern) {
		switch key := w.of.key(r); {
		case !w.visible(r):
		case gone[key]:
			delete(gone, key)
			w.known[key] = true
		default:
			added = append(added, key)
		}
	}
	// Removals are sent as changes, because the Java client ignores them in a list of services.
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		w.outbox = append(w.outbox, w.of.change(key, w.of.removed))
	}
	fit := added[:min(len(added), max(w.limit-len(w.known), 0))]
	for _, key := range fit {
		w.known[key] = true
	}
	w.outbox = append(w.outbox, w.of.list(w.pattern, fit, initial)...)
	return len(fit) == len(added)
}

// applyChanges queues a push for each changed name that the client does not have right.
func (w *watch) applyChanges() {
	changed, overflow := w.client.server.watches.take(w)
	if overflow {
		w.resync(false)
		return
	}
	for _, r := range changed {
		switch key, visible := w.of.key(r), w.visible(r); {
		case visible && !w.known[key] && len(w.known) < w.limit:
			w.known[key] = true
			w.outbox = append(w.outbox, w.of.change(key, w.of.added))
		case !visible && w.known[key]:
			delete(w.known, key)
			w.outbox = append(w.outbox, w.of.change(key, w.of.removed))
		}
	}
}

// nextWatchPush returns the next push of a fuzzy watch, or nil if none is due.
func (c *client) nextWatchPush(now time.Time) *message {
	c.watchMu.Lock()
	defer c.watchMu.Unlock()
	for _, w := range c.watches {
		if len(w.outbox) == 0 {
			w.applyChanges()
		}
		if len(w.outbox) == 0 || now.Before(w.retryAt) {
			continue
		}
		if w.pendingID == "" { // a retry keeps its ID, so that a late ack counts
			w.pendingID = strconv.FormatUint(c.server.lastRequestID.Add(1), 10)
		}
		w.retryAt = now.Add(ackTimeout + retryDelay)
		w.retry = time.AfterFunc(ackTimeout+retryDelay, c.wake)
		push := w.outbox[0]
		push.fields["requestId"], push.fields["headers"] = w.pendingID, struct{}{}
		body, err := json.Marshal(push.fields)
		if err != nil {
			panic(err) // marshaling numbers and strings cannot fail
		}
		return &message{kind: push.kind, body: body}
	}
	return nil
}

// handleWatchAck processes an acknowledgment, if it is for a push of a fuzzy watch.
func (c *client) handleWatchAck(id string) {
	c.watchMu.Lock()
	defer c.watchMu.Unlock()
	for _, w := range c.watches {
		if id != "" && id == w.pendingID {
			w.retry.Stop()
			w.outbox[0] = watchPush{}
			w.outbox, w.pendingID, w.retryAt = w.outbox[1:], "", time.Time{}
			c.wake()
		}
	}
}

// ServicePresenceChanged must be called when a service gets its first instance or loses its last
// one. It does not block.
func (s *Server) ServicePresenceChanged(k naming.Key) { s.watches.notify(resource(k)) }

// ConfigPresenceChanged must be called when a config is created or removed. It does not block.
func (s *Server) ConfigPresenceChanged(k configs.Key) { s.watches.notify(auth.ConfigResource(k)) }

// watchIndex routes changed names to the watches of all clients. No other lock is taken while mu is
// held, because notify is called with the registry locked.
type watchIndex struct {
	mu      sync.Mutex
	byScope map[watchScope]map[*watch]struct{}
}

type watchScope struct {
	kind      auth.Kind
	namespace string
}

func (w *watch) scope() watchScope { return watchScope{w.of.kind, w.pattern.namespace} }

func (x *watchIndex) add(w *watch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byScope == nil {
		x.byScope = map[watchScope]map[*watch]struct{}{}
	}
	if x.byScope[w.scope()] == nil {
		x.byScope[w.scope()] = map[*watch]struct{}{}
	}
	x.byScope[w.scope()][w] = struct{}{}
}

func (x *watchIndex) remove(w *watch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.byScope[w.scope()], w)
	if len(x.byScope[w.scope()]) == 0 {
		delete(x.byScope, w.scope())
	}
}

func (x *watchIndex) notify(r auth.Resource) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for w := range x.byScope[watchScope{r.Kind, r.Namespace}] {
		if !w.pattern.matches(r) {
			continue
		}
		if len(w.changed) < maxChanged {
			w.changed = append(w.changed, r)
		} else {
			w.overflow = true
		}
		w.client.wake()
	}
}

// take returns and clears the changes of a watch.
func (x *watchIndex) take(w *watch) (changed []auth.Resource, overflow bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	changed, overflow = w.changed, w.overflow
	w.changed, w.overflow = nil, false
	return changed, overflow
}
