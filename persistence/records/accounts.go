package records

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"

	"nactor/internal/auth"
	"nactor/internal/document"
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
	last  atomic.Pointer[accountsVersion]
	queue auth.Queue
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
	a := &Accounts{documents: d}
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

// Change implements [auth.Store].
func (a *Accounts) Change(ctx context.Context, c auth.Change) error {
	return a.queue.Change(ctx, c, a.write)
}

func (a *Accounts) write(ctx context.Context, batch auth.Batch) error {
	return a.documents.UpdateDocument(ctx, accountsDocument, func(old []byte, version uint64) ([]byte, error) {
		before, err := a.decode(old, version)
		if err != nil {
			return nil, err
		}
		first := version == 0
		t, err := batch.Apply(before.accounts.Stored(), func(t auth.Tables, c auth.Change) (auth.Tables, error) {
			if first {
				c = auth.FirstEver(c)
			}
			t, err := t.With(c)
			first = first && err != nil
			return t, err
		})
		if err != nil {
			return nil, err
		}
		return a.encode(t, before)
	})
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
