// Package authtest has accounts in memory, for tests.
package authtest

import (
	"context"
	"sync"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/wake"
)

// Store is an [auth.Store]. Create it with New.
type Store struct {
	mu      sync.Mutex
	now     *auth.Accounts
	changed wake.Change
	Err     error // what changes fail with; nil: nothing
}

// New returns a store after some changes.
func New(t testing.TB, changes ...auth.Change) *Store {
	t.Helper()
	s := &Store{now: auth.NewAccounts(auth.Tables{})}
	for _, c := range changes {
		if err := s.Change(t.Context(), c); err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
	}
	return s
}

// Accounts implements [auth.Store].
func (s *Store) Accounts() *auth.Accounts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now
}

// Changed implements [auth.Store].
func (s *Store) Changed() <-chan struct{} { return s.changed.Next() }

// Change implements [auth.Store].
func (s *Store) Change(_ context.Context, c auth.Change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Err != nil {
		return s.Err
	}
	next, err := s.now.Apply(c)
	if err != nil {
		return err
	}
	s.now = next
	s.changed.Tell()
	return nil
}

// User returns a user with a password, whose hash costs next to nothing.
func User(t testing.TB, name, password string) auth.User {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return auth.User{Name: name, Hash: string(hash)}
}
