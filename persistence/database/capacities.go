package database

import (
	"context"
	"database/sql"
	"time"

	"nactor/internal/configs"
)

// Capacity implements [configs.Store].
func (c configurations) Capacity(scopes ...configs.Scope) (map[configs.Scope]configs.Capacity, error) {
	out := map[configs.Scope]configs.Capacity{}
	for _, scope := range scopes {
		out[scope] = configs.Capacity{}
	}
	for _, limited := range c.store.lists.Load().Capacities {
		if _, asked := out[limited.Scope]; asked {
			out[limited.Scope] = limited.Capacity
		}
	}
	return out, nil
}

// Scopes implements [configs.Limited].
func (c configurations) Scopes() (scopes []configs.Scope, err error) {
	for _, limited := range c.store.lists.Load().Capacities {
		scopes = append(scopes, limited.Scope)
	}
	return scopes, nil
}

// capacityRow returns where the limits of a scope are.
func capacityRow(scope configs.Scope) (table string, name field) {
	if scope.Namespace != "" {
		return "tenant_capacity", field{"tenant_id", scope.Namespace}
	}
	return "group_capacity", field{"group_id", scope.Group} // "" is everything
}

// capacity reads the limits of a scope. suffix ends the query.
func (q session) capacity(scope configs.Scope, suffix string) (c configs.Capacity, err error) {
	table, name := capacityRow(scope)
	err = q.each(func(rows *sql.Rows) error {
		return rows.Scan(&c.Quota, &c.MaxSize, &c.MaxAggrCount, &c.MaxAggrSize)
	}, "SELECT quota, max_size, max_aggr_count, max_aggr_size FROM "+table+" WHERE "+name.column+" = ?"+suffix, name.value)
	return c, err
}

// confirmLimits rejects a change that was admitted by other limits than the database has.
func (q session) confirmLimits(assumed map[configs.Scope]configs.Capacity) error {
	for scope, limits := range assumed {
		stored, err := q.capacity(scope, "")
		if err != nil {
			return err
		}
		if stored != limits {
			return refusal{configs.ErrLimitsChanged}
		}
	}
	return nil
}

// UpdateCapacity implements [configs.Store].
func (c configurations) UpdateCapacity(ctx context.Context, scope configs.Scope, edit func(*configs.Capacity)) error {
	table, name := capacityRow(scope)
	if err := c.store.change(ctx, c.store.opt.QueryTimeout, sql.LevelReadCommitted, func(q session) error {
		limits, err := q.capacity(scope, " FOR UPDATE")
		if err != nil {
			return err
		}
		edit(&limits)
		now := q.column(time.Now().UnixMilli())
		row := []field{{"quota", limits.Quota}, {"max_size", limits.MaxSize}, {"max_aggr_count", limits.MaxAggrCount}, {"max_aggr_size", limits.MaxAggrSize}, {"gmt_modified", now}}
		found, err := q.update(table, row, name.column+" = ?", name.value)
		if err != nil || found > 0 {
			return err
		}
		usage := "usage"
		if q.platform == MySQL {
			usage = "`usage`" // a word of its own there
		}
		return q.insert(table, append(row, name, field{"gmt_create", now}, field{usage, 0}, field{"max_history_count", 0}))
	}); err != nil {
		return err
	}
	return c.store.written(ctx, nil, true)
}
