package database

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/sys/files"
)

// lists holds the small tables: accounts, namespaces and capacities. A node keeps them in memory
// and persists them to a file.
type lists struct {
	Accounts   auth.Tables        `json:"accounts"`
	Namespaces []naming.Namespace `json:"namespaces"`
	Capacities []capacity         `json:"capacities"`
	// AccountsProblem says why there are no accounts, if that is because their tables cannot be read.
	AccountsProblem string `json:"accountsProblem,omitempty"`

	accounts *auth.Accounts // built from Accounts
}

// capacity holds the limits of a scope.
type capacity struct {
	configs.Scope
	configs.Capacity
}

// lists reads the small tables. For a table that is missing (see [optionalTables]), or that belongs
// to another application in the same database, it keeps what old has.
func (q session) lists(old *lists) (l *lists, err error) {
	l = &lists{Accounts: old.Accounts, Namespaces: old.Namespaces, Capacities: old.Capacities}
	l.Accounts.Users = slices.Clone(l.Accounts.Users) // setPasswordTimes modifies them
	if err := l.readAccounts(q); err != nil {
		return nil, err
	}
	if q.columns.has("tenant_info", "kp", "tenant_id") {
		l.Namespaces, err = q.namespaces()
		if err != nil {
			return nil, err
		}
	}
	if q.hasCapacities() {
		l.Capacities, err = q.capacities()
	}
	return l, err
}

// readAccounts replaces the accounts, if their tables can be read.
func (l *lists) readAccounts(q session) error {
	cached := len(l.Accounts.Users)+len(l.Accounts.Roles) > 0
	if err := q.columns.checkAccounts(); err != nil {
		if !cached {
			l.AccountsProblem = err.Error()
		}
		return nil
	}
	switch read, err := q.accounts(); {
	case err == nil:
		l.Accounts = read
	case !cached && classify(err).kind == permanent: // such as a missing privilege
		l.AccountsProblem = classify(err).Error()
	default:
		return err
	}
	return nil
}

// lengths returns the number of rows of each table.
func (l *lists) lengths() [6]int {
	a := &l.Accounts
	return [...]int{len(a.Users), len(a.Roles), len(a.Permissions), len(a.Bindings), len(l.Namespaces), len(l.Capacities)}
}

// lostAdmin reports whether the database has lost its last administrator, which no request can cause.
func (s *Store) lostAdmin(t auth.Tables) bool {
	return s.lists.Load().accounts.HasAdmin() && !auth.NewAccounts(t).HasAdmin()
}

// updateLists persists and publishes newly read lists, if they have changed.
func (s *Store) updateLists(l *lists) error {
	old := s.lists.Load()
	if len(l.Accounts.Users) > 0 {
		s.keepUsers.Store(false)
	} else if s.keepUsers.Load() {
		l.Accounts = old.Accounts
		l.Accounts.Users = slices.Clone(l.Accounts.Users)
	}
	l.setPasswordTimes(old.Accounts.Users)
	l.accounts = old.accounts
	if reflect.DeepEqual(l, old) && s.copyComplete() {
		return nil
	}
	data, err := json.Marshal(l)
	if err == nil {
		err = files.WriteAtomic(s.listsFile(), data, 0o600) // it contains password hashes
	}
	if err != nil {
		return fmt.Errorf("write the local copy of users and namespaces: %w", err)
	}
	s.publishLists(l)
	return nil
}

// passwordGrace is the longest that this node may take to notice a password change.
const passwordGrace = 2 * listsInterval

// setPasswordTimes sets the time of each user's last password change, for which the schema has no
// column. It uses the time when this node noticed the change, minus passwordGrace, so that tokens
// issued for the new password stay valid.
func (l *lists) setPasswordTimes(old []auth.User) {
	known := map[string]auth.User{}
	for _, u := range old {
		known[u.Name] = u
	}
	for i := range l.Accounts.Users {
		u := &l.Accounts.Users[i]
		switch prev, exists := known[u.Name]; {
		case exists && prev.Hash == u.Hash:
			u.Since = prev.Since
		case exists:
			u.Since = time.Now().Add(-passwordGrace).Unix()
		}
	}
}

func (s *Store) publishLists(l *lists) {
	l.accounts = auth.NewAccounts(l.Accounts)
	s.lists.Store(l)
	s.changed.Notify()
}

func (s *Store) listsFile() string { return filepath.Join(s.opt.CopyDir, "lists.json") }

// copyComplete reports whether the local copy is complete. The lists file is written last.
func (s *Store) copyComplete() bool {
	_, err := os.Stat(s.listsFile())
	return err == nil
}

func (s *Store) readLists() error {
	data, err := os.ReadFile(s.listsFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	l := &lists{}
	if err == nil {
		err = json.Unmarshal(data, l)
	}
	if err != nil {
		return err
	}
	s.publishLists(l)
	return nil
}
