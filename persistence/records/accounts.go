package records

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"nactor/internal/auth"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/sys/wake"
	"nactor/persistence/file"
)

// Accounts stores users, roles and permissions in a single document. They are few, and each change
// is validated against all of them, so that two nodes cannot each remove one of the last two
// administrators. It implements [auth.Store].
type Accounts struct {
	documents Documents
	current   document.Latest[*auth.Accounts]
	changed   wake.Broadcast
	// last is the document that was last read or computed. A change usually begins with it, and the
	// watcher gets the one that a local change has just computed.
	last atomic.Pointer[accountsVersion]

	mu      sync.Mutex
	waiting []*accountsChange // each belongs to a running call of Change
	writer  chan struct{}     // a semaphore
}

// accountsChange is a change that waits to be written.
type accountsChange struct {
	auth.Change
	ctx  context.Context
	done chan error // capacity 1
}

// accountsVersion is a document with its decoded form.
type accountsVersion struct {
	value    []byte
	accounts *auth.Accounts
	// computed means that value was encoded from accounts, and so has no fields that this release does not know.
	computed bool
}

// Documents is a store with a [DocumentLog].
type Documents interface {
	document.Store
	UpdateDocument(ctx context.Context, name string, compute func(value []byte, version uint64) ([]byte, error)) error
	NotifyDocument(name string) error
	DocumentNames(prefix string) ([]string, error)
}

var _ auth.Store = (*Accounts)(nil)

const accountsDocument = "accounts"

// OpenAccounts reads the accounts from a store and watches them for changes.
func OpenAccounts(d Documents) (*Accounts, error) {
	a := &Accounts{documents: d, writer: make(chan struct{}, 1)}
	// If a later version cannot be decoded, the current accounts stay in effect.
	if err := document.Watch(d, accountsDocument, a.install, func(error) {}); err != nil {
		return nil, fmt.Errorf("read the users: %w", err)
	}
	return a, nil
}

// install makes a version current, unless a newer one already is.
func (a *Accounts) install(value []byte, version uint64) error {
	v, err := a.decode(value, version)
	if err != nil || !a.current.Update(v.accounts, version) {
		return err
	}
	a.changed.Notify()
	return nil
}

func (a *Accounts) decode(value []byte, version uint64) (*accountsVersion, error) {
	if last := a.last.Load(); last != nil && len(value) > 0 && bytes.Equal(last.value, value) {
		return last, nil
	}
	t, err := decodeAccounts(value, version)
	if err != nil {
		return nil, err
	}
	v := &accountsVersion{value: value, accounts: auth.NewAccounts(t)}
	a.last.Store(v)
	return v, nil
}

func decodeAccounts(value []byte, version uint64) (t auth.Tables, err error) {
	if version == 0 {
		return t, nil
	}
	if err := json.Unmarshal(value, &t); err != nil {
		return t, file.Damaged("document %s: %w", accountsDocument, err)
	}
	return t, nil
}

// Accounts implements [auth.Store].
func (a *Accounts) Accounts() *auth.Accounts {
	current, _ := a.current.Load()
	return current
}

// Changed implements [auth.Store].
func (a *Accounts) Changed() <-chan struct{} { return a.changed.Next() }

// Change implements [auth.Store]. Each write replaces the whole document, and concurrent writes would
// conflict. So one caller at a time writes all changes that are waiting, as those of a restore are.
func (a *Accounts) Change(ctx context.Context, c auth.Change) error {
	own := &accountsChange{c, ctx, make(chan error, 1)}
	a.mu.Lock()
	a.waiting = append(a.waiting, own)
	a.mu.Unlock()
	select {
	case err := <-own.done:
		return err
	case a.writer <- struct{}{}:
		if batch := a.take(own); len(batch) > 0 {
			a.write(ctx, batch)
		}
		<-a.writer
		return <-own.done
	case <-ctx.Done():
		a.mu.Lock()
		defer a.mu.Unlock()
		a.waiting = slices.DeleteFunc(a.waiting, func(other *accountsChange) bool { return other == own })
		return errdefs.Unavailable("the change was not written in time: %w; it may still take effect", ctx.Err())
	}
}

// take removes and returns the waiting changes, unless an earlier writer has taken own.
func (a *Accounts) take(own *accountsChange) (batch []*accountsChange) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Contains(a.waiting, own) {
		batch, a.waiting = a.waiting, nil
	}
	return batch
}

// errAllRejected means that each change of a batch has an error of its own.
var errAllRejected = errors.New("all changes were rejected")

// write applies a batch in order, and reports the outcome to each change.
func (a *Accounts) write(ctx context.Context, batch []*accountsChange) {
	rejections := make([]error, len(batch))
	err := a.documents.UpdateDocument(ctx, accountsDocument, func(old []byte, version uint64) ([]byte, error) {
		before, err := a.decode(old, version)
		if err != nil {
			return nil, err
		}
		t, changed := before.accounts.Stored(), false
		for i, c := range batch {
			change := c.Change
			if version == 0 && !changed {
				change = auth.FirstEver(change)
			}
			if expired(c.ctx) { // its caller has given up
				rejections[i] = errdefs.Unavailable("the change could not be written in time; nothing was changed, try again")
				continue
			}
			t, rejections[i] = t.With(change)
			changed = changed || rejections[i] == nil
		}
		if !changed {
			return nil, errAllRejected
		}
		return a.encode(t, before)
	})
	for i, c := range batch {
		if err == nil || errors.Is(err, errAllRejected) { // otherwise the update may still be running
			c.done <- rejections[i]
		} else {
			c.done <- err
		}
	}
}

// encode returns the document that follows another.
func (a *Accounts) encode(t auth.Tables, before *accountsVersion) ([]byte, error) {
	value, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	stored := value
	if !before.computed {
		stored = file.WithUnknown(before.value, value, &auth.Tables{})
	}
	a.last.Store(&accountsVersion{stored, auth.NewAccounts(t), bytes.Equal(stored, value)})
	return stored, nil
}

// Reload reloads the accounts from this node's database.
func (a *Accounts) Reload() error { return a.documents.NotifyDocument(accountsDocument) }
