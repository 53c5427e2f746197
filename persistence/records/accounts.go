package records

import (
	"context"
	"encoding/json"
	"fmt"

	"nactor/internal/auth"
	"nactor/internal/document"
	"nactor/internal/wake"
	"nactor/persistence/file"
)

// Accounts keeps users, roles and permissions in one document: they are few, and each change
// is checked against all of them, so that no two nodes can each take away one of the last
// two administrators. It implements [auth.Store].
type Accounts struct {
	documents Documents
	now       document.Watched[*auth.Accounts]
	changed   wake.Change
}

// Documents is a store with a [DocumentLog].
type Documents interface {
	document.Store
	UpdateDocument(ctx context.Context, name string, compute func(value []byte, version uint64) ([]byte, error)) error
	TellOfDocument(name string) error
}

var _ auth.Store = (*Accounts)(nil)

const accountsDocument = "accounts"

// OpenAccounts reads the accounts of a store, and follows their changes.
func OpenAccounts(d Documents) (*Accounts, error) {
	a := &Accounts{documents: d}
	// A document that cannot be read must not end what is in force.
	if err := document.Follow(d, accountsDocument, a.take, func(error) {}); err != nil {
		return nil, fmt.Errorf("read the users: %w", err)
	}
	return a, nil
}

// take puts a version in force, unless a newer one is.
func (a *Accounts) take(value []byte, version uint64) error {
	t, err := decodeAccounts(value, version)
	if err != nil || !a.now.Note(auth.NewAccounts(t), version) {
		return err
	}
	a.changed.Tell()
	return nil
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
	now, _ := a.now.Newest()
	return now
}

// Changed implements [auth.Store].
func (a *Accounts) Changed() <-chan struct{} { return a.changed.Next() }

// Change implements [auth.Store].
func (a *Accounts) Change(ctx context.Context, c auth.Change) error {
	return a.documents.UpdateDocument(ctx, accountsDocument, func(old []byte, version uint64) ([]byte, error) {
		t, err := decodeAccounts(old, version)
		if err != nil {
			return nil, err
		}
		next, err := auth.NewAccounts(t).Apply(c)
		if err != nil {
			return nil, err
		}
		value, err := json.Marshal(next.Tables())
		if err != nil {
			return nil, err
		}
		return file.WithUnknown(old, value, &auth.Tables{}), nil
	})
}

// Reload puts in force what this node's database has.
func (a *Accounts) Reload() error { return a.documents.TellOfDocument(accountsDocument) }
