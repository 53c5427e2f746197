package mcp

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/document"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

const (
	lockCount    = 4096 // documents cannot be deleted, so names share them
	lockDocument = "mcp-lock/"
	locked       = "locked"
	unlocked     = "free"

	// leaseTime is how long a lock outlives a dead holder: that of a change, and of its last write.
	leaseTime = 2 * timeouts.Request
)

// Locks order the changes of an MCP server across the nodes. A change writes both configs and
// instances, which no transaction spans.
type Locks struct {
	store  document.Store
	byName sync.Map // of *lock
}

// lock is a lease in a document. Each node times it on its own clock.
type lock struct {
	name    string
	local   chan struct{} // a semaphore, so that only one of the waiting requests competes
	changed wake.Signal

	mu      sync.Mutex
	version uint64
	since   time.Time // when this node first saw that version
}

// NewLocks returns the locks in a store.
func NewLocks(store document.Store) *Locks {
	ls := &Locks{store: store}
	store.OnDocument(func(name string, _ []byte, version uint64) {
		if strings.HasPrefix(name, lockDocument) {
			l := ls.named(name)
			l.observe(version)
			l.changed.Send()
		}
	})
	return ls
}

func (ls *Locks) named(name string) *lock {
	l, _ := ls.byName.LoadOrStore(name, &lock{name: name, local: make(chan struct{}, 1), changed: wake.New()})
	return l.(*lock)
}

// observe notes a version, and returns what is left of the newest one's lease.
func (l *lock) observe(version uint64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if version > l.version {
		l.version = version
		l.since = time.Now()
	}
	return leaseTime - time.Since(l.since)
}

// lockNames returns the locks of some names and IDs, in the order in which everybody takes them.
func lockNames(subjects []string) (names []string) {
	for _, subject := range subjects {
		if subject != "" {
			names = append(names, fmt.Sprint(lockDocument, crc32.ChecksumIEEE([]byte(subject))%lockCount))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// with calls f while it holds the named locks, or else with the reason why it cannot take one.
func (ls *Locks) with(ctx context.Context, names []string, f func(notHeld error) error) error {
	if len(names) == 0 {
		return f(nil)
	}
	l := ls.named(names[0])
	select {
	case l.local <- struct{}{}:
		defer func() { <-l.local }()
	case <-ctx.Done():
		return f(ctx.Err())
	}
	version, err := ls.acquire(ctx, l)
	if err != nil {
		return f(err)
	}
	defer ls.put(ctx, l, version, unlocked) // if that fails, the lease ends
	return ls.with(ctx, names[1:], f)
}

// put stores the state of a lock. It outlasts ctx: an abandoned write could take a lock that nobody releases.
func (ls *Locks) put(ctx context.Context, l *lock, version uint64, state string) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeouts.Request)
	defer cancel()
	return ls.store.PutDocument(ctx, l.name, version, []byte(state))
}

func (ls *Locks) acquire(ctx context.Context, l *lock) (version uint64, err error) {
	for ctx.Err() == nil {
		value, version, err := ls.store.Document(l.name)
		if err != nil {
			return 0, err
		}
		if left := l.observe(version); string(value) == locked && left > 0 {
			select {
			case <-l.changed:
			case <-time.After(left):
			case <-ctx.Done():
			}
			continue
		}
		version, err = ls.put(ctx, l, version, locked)
		if !errors.Is(err, document.ErrConflict) {
			return version, err
		}
	}
	return 0, ctx.Err()
}
