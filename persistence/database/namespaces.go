package database

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"nactor/internal/naming"
)

// namespaces implements [naming.Namespaces].
type namespaces struct{ store *Store }

var _ naming.Namespaces = namespaces{}

// Namespaces returns the namespaces in the database.
func (s *Store) Namespaces() naming.Namespaces { return namespaces{s} }

// Namespaces implements [naming.Namespaces].
func (n namespaces) Namespaces() []naming.Namespace { return n.store.lists.Load().Namespaces }

func (q session) namespaces() (all []naming.Namespace, err error) {
	err = q.each(func(rows cursor) error {
		var ns naming.Namespace
		err := rows.Scan(&ns.ID, &ns.Name, &ns.Description)
		if ns.ID != naming.DefaultNamespace {
			all = append(all, ns)
		}
		return err
	}, "SELECT tenant_id, tenant_name, tenant_desc FROM tenant_info WHERE kp = '1' AND tenant_id <> ''")
	slices.SortFunc(all, func(a, b naming.Namespace) int { return cmp.Compare(a.ID, b.ID) })
	return all, err
}

// CreateNamespace implements [naming.Namespaces].
func (n namespaces) CreateNamespace(ctx context.Context, ns naming.Namespace) (created bool, err error) {
	if ns.ID == "" {
		ns.ID = uuid.NewString()
	}
	if ns.Check() != nil || ns.ID == naming.DefaultNamespace {
		return false, nil
	}
	err = n.change(ctx, func(q session) error {
		count, err := q.queryInt("SELECT COUNT(*) FROM tenant_info WHERE kp = '1' AND tenant_id = ?", ns.ID)
		created = count == 0
		if err != nil || !created {
			return err
		}
		now := q.namespaceTime()
		return q.insert("tenant_info", []field{
			{"kp", "1"}, {"tenant_id", ns.ID}, {"tenant_name", ns.Name}, {"tenant_desc", ns.Description},
			{"create_source", "nacos"}, {"gmt_create", now}, {"gmt_modified", now},
		})
	})
	return created && err == nil, err
}

// UpdateNamespace implements [naming.Namespaces].
func (n namespaces) UpdateNamespace(ctx context.Context, ns naming.Namespace) error {
	if err := ns.Check(); err != nil {
		return err
	}
	return n.change(ctx, func(q session) error {
		_, err := q.exec("UPDATE tenant_info SET tenant_name = ?, tenant_desc = ?, gmt_modified = ? WHERE kp = '1' AND tenant_id = ?",
			ns.Name, ns.Description, q.namespaceTime(), ns.ID)
		return err
	})
}

// namespaceTime returns the time for tenant_info, which has milliseconds except in Nacos's own schema for PostgreSQL.
func (q session) namespaceTime() any {
	now := time.Now().UnixMilli()
	if strings.HasPrefix(q.columns[column{"tenant_info", "gmt_modified"}].name, "timestamp") {
		return q.encodeTime(now)
	}
	return now
}

// RemoveNamespace implements [naming.Namespaces].
func (n namespaces) RemoveNamespace(ctx context.Context, id string) error {
	return n.change(ctx, func(q session) error { return q.delete("tenant_info", []field{{"kp", "1"}, {"tenant_id", id}}) })
}

func (n namespaces) change(ctx context.Context, compute func(session) error) error {
	if err := n.store.transact(ctx, n.store.opt.QueryTimeout, sql.LevelReadCommitted, compute); err != nil {
		return err
	}
	return n.store.refreshAfterWrite(ctx, nil, true)
}
