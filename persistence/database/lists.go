package database

import (
	"cmp"
	"database/sql"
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
	"nactor/internal/files"
	"nactor/internal/naming"
)

// lists are the small tables. A node has them in memory, and a copy in a file.
type lists struct {
	Accounts   auth.Tables        `json:"accounts"`
	Namespaces []naming.Namespace `json:"namespaces"`
	Capacities []capacity         `json:"capacities"`

	accounts *auth.Accounts // of Accounts
}

// capacity is what a scope may hold.
type capacity struct {
	configs.Scope
	configs.Capacity
}

// lists reads the small tables.
func (q session) lists() (*lists, error) {
	l := &lists{}
	var err error
	if l.Accounts, err = q.accounts(); err != nil {
		return nil, err
	}
	if err := q.each(func(rows *sql.Rows) error {
		var ns naming.Namespace
		var name, description sql.NullString
		err := rows.Scan(&ns.ID, &name, &description)
		ns.Name, ns.Description = name.String, description.String
		if ns.ID != naming.DefaultNamespace {
			l.Namespaces = append(l.Namespaces, ns)
		}
		return err
	}, "SELECT tenant_id, tenant_name, tenant_desc FROM tenant_info WHERE kp = '1' AND tenant_id <> ''"); err != nil {
		return nil, err
	}
	slices.SortFunc(l.Namespaces, func(a, b naming.Namespace) int { return cmp.Compare(a.ID, b.ID) })
	return l, q.each(func(rows *sql.Rows) error {
		var c capacity
		err := rows.Scan(&c.Group, &c.Namespace, &c.Quota, &c.MaxSize, &c.MaxAggrCount, &c.MaxAggrSize)
		l.Capacities = append(l.Capacities, c)
		return err
	}, `SELECT group_id, '', quota, max_size, max_aggr_count, max_aggr_size FROM group_capacity
		UNION ALL SELECT '', tenant_id, quota, max_size, max_aggr_count, max_aggr_size FROM tenant_capacity WHERE tenant_id <> '' ORDER BY 1, 2`)
}

// show puts newer lists in force, and writes them to the copy.
func (s *Store) show(l *lists) error {
	old := s.lists.Load()
	l.remember(old.Accounts.Users)
	l.accounts = old.accounts
	if reflect.DeepEqual(l, old) && s.complete() {
		return nil
	}
	text, err := json.Marshal(l)
	if err == nil {
		err = files.Write(s.listsFile(), text, 0o600) // it has the hashes of passwords
	}
	if err != nil {
		return fmt.Errorf("write the copy of users and namespaces: %w", err)
	}
	s.putListsInForce(l)
	return nil
}

// passwordSlack is how long a new password may have been in force before a node learns of it.
const passwordSlack = 2 * listsEvery

// remember sets since when the passwords of users are in force, for which there is no column. It is the time at
// which this node learns of it, less some seconds: who has signed in with the new one meanwhile stays signed in.
func (l *lists) remember(old []auth.User) {
	known := map[string]auth.User{}
	for _, u := range old {
		known[u.Name] = u
	}
	for i := range l.Accounts.Users {
		u := &l.Accounts.Users[i]
		switch was, there := known[u.Name]; {
		case there && was.Hash == u.Hash:
			u.Since = was.Since
		case there:
			u.Since = time.Now().Add(-passwordSlack).Unix()
		}
	}
}

func (s *Store) putListsInForce(l *lists) {
	l.accounts = auth.NewAccounts(l.Accounts)
	s.lists.Store(l)
	s.changed.Tell()
}

func (s *Store) listsFile() string { return filepath.Join(s.opt.CopyDir, "lists.json") }

// complete reports whether the copy has everything: its file of lists is written last.
func (s *Store) complete() bool {
	_, err := os.Stat(s.listsFile())
	return err == nil
}

func (s *Store) readLists() error {
	text, err := os.ReadFile(s.listsFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	l := &lists{}
	if err == nil {
		err = json.Unmarshal(text, l)
	}
	if err != nil {
		return err
	}
	s.putListsInForce(l)
	return nil
}
