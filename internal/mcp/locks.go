package mcp

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/document"
	"nactor/internal/sys/wake"
)

const (
	lockCount    = 4096 // documents cannot be deleted, so names share them
	lockDocument = "mcp-lock/"
	unlocked     = "free" // otherwise the document names its holder

	// leaseTime is how long a lock outlives a dead holder, and how long a write of it may take. A
	// request that has waited for either must still have time for its change.
	leaseTime     = 2 * time.Second
	renewInterval = leaseTime / 4
)

// Locks order the changes of an MCP server across the nodes. A change writes both configs and
// instances, which no transaction spans.
type Locks struct {
	store  document.Store
	holder string   // random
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
	ls := &Locks{store: store, holder: rand.Text()}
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
	for _, name := range names[1:] { // so that the leases of a dead holder run out together
		if _, version, err := ls.store.Document(name); err == nil {
			ls.named(name).observe(version)
		}
	}
	l := ls.named(names[0])
	select {
	case l.local <- struct{}{}:
		defer func() { <-l.local }()
	case <-ctx.Done():
		return f(ctx.Err())
	}
	if err := ls.acquire(ctx, l); err != nil {
		return f(err)
	}
	done := make(chan struct{})
	var holding sync.WaitGroup
	holding.Go(func() { ls.hold(ctx, l, done) })
	defer holding.Wait()
	defer close(done)
	return ls.with(ctx, names[1:], f)
}

// hold renews a lease until done is closed, and then releases it.
func (ls *Locks) hold(ctx context.Context, l *lock, done <-chan struct{}) {
	for state := ls.holder; state != unlocked; {
		select {
		case <-time.After(renewInterval):
		case <-done:
			state = unlocked
		}
		if value, version, err := ls.store.Document(l.name); err == nil && string(value) == ls.holder {
			_ = ls.put(ctx, l, version, state) // if that fails, the lease ends
		}
	}
}

// put stores the state of a lock. It outlasts ctx: an abandoned write could take a lock that nobody releases.
func (ls *Locks) put(ctx context.Context, l *lock, version uint64, state string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaseTime)
	defer cancel()
	_, err := ls.store.PutDocument(ctx, l.name, version, []byte(state))
	return err
}

// acquire takes a lock. The caller has its semaphore, so a lease of this holder is left over.
func (ls *Locks) acquire(ctx context.Context, l *lock) error {
	for ctx.Err() == nil {
		value, version, err := ls.store.Document(l.name)
		if err != nil {
			return err
		}
		free := slices.Contains([]string{"", unlocked, ls.holder}, string(value))
		if left := l.observe(version); !free && left > 0 {
			select {
			case <-l.changed:
			case <-time.After(left):
			case <-ctx.Done():
			}
			continue
		}
		if err := ls.put(ctx, l, version, ls.holder); !errors.Is(err, document.ErrConflict) {
			return err
		}
	}
	return ctx.Err()
}
