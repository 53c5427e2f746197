package bridge

import (
	"errors"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
)

// maxWriteDelay is how late a busy remote may still apply a write that has timed out.
const maxWriteDelay = time.Minute

// lateWrites has the failed writes that the remote may still apply. The baseline knows only the last
// write to an object, so an earlier one would pass for a person's change, and undo those that followed.
type lateWrites struct {
	mu     sync.Mutex
	writes map[objectID][]lateWrite
}

type objectID struct {
	subject
	part string
}

type lateWrite struct {
	sent     merge.Fields // the whole object, as the write would leave it
	failedAt time.Time
}

func (w lateWrite) expired() bool { return time.Since(w.failedAt) >= maxWriteDelay }

// unknownOutcome reports whether a failed write may have reached the remote, and not been rejected.
func unknownOutcome(err error) bool {
	if e, ok := errors.AsType[*nacosclient.StatusError](err); ok {
		return e.Status >= http.StatusInternalServerError && !unavailable(err) // Nacos's own timeouts
	}
	if e, ok := errors.AsType[*net.OpError](err); ok && e.Op == "dial" {
		return false
	}
	if _, noResponse := errors.AsType[*nacosclient.TransportError](err); noResponse {
		return !errors.Is(err, errHeld)
	}
	return status.Code(err) == codes.DeadlineExceeded // some encrypted configs go over gRPC
}

func (l *lateWrites) add(o *object, sent merge.Fields) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writes == nil {
		l.writes = map[objectID][]lateWrite{}
	}
	id := objectID{o.subject, o.part}
	l.writes[id] = append(l.writes[id], lateWrite{sent, time.Now()})
}

// drop forgets the writes to an object.
func (l *lateWrites) drop(o *object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.writes, objectID{o.subject, o.part})
}

// settle forgets the writes that the remote shows by now, and returns base with their fields.
func (l *lateWrites) settle(o *object, base merge.Fields) merge.Fields {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.forget(objectID{o.subject, o.part}, func(w lateWrite) bool {
		shown := !w.expired() && o.Remote != nil && len(w.sent.Differing(o.Remote)) == 0
		if shown {
			base = base.With(w.sent, slices.Collect(maps.Keys(w.sent)))
		}
		return shown
	})
	return base
}

// expire frees the writes that can no longer arrive.
func (l *lateWrites) expire() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id := range l.writes {
		l.forget(id, lateWrite.expired)
	}
}

// forget needs mu.
func (l *lateWrites) forget(id objectID, done func(lateWrite) bool) {
	if rest := slices.DeleteFunc(l.writes[id], done); len(rest) > 0 {
		l.writes[id] = rest
	} else {
		delete(l.writes, id)
	}
}
