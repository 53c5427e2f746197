package database

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// History implements [configs.Store].
func (c configStore) History(key configs.Key, scope configs.HistoryScope, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	var list []*configs.HistoryEntry
	total := 0
	where, args := whereKey(key)
	err := c.store.query(context.Background(), c.store.opt.QueryTimeout, func(q session) error {
		where := where + " AND " + q.historyFilter(scope)
		n, err := q.queryInt("SELECT COUNT(*) FROM his_config_info WHERE "+where, args...)
		if err != nil {
			return err
		}
		total = int(n)
		list, err = q.queryHistory("''", where+newestFirst(q.platform)+" LIMIT ? OFFSET ?", append(args, limit, skip)...)
		return err
	})
	return list, total, historyError(err)
}

// historyPageRows is how many entries one query of HistoryKeys reads.
const historyPageRows = 10_000

// HistoryKeys implements [configs.Store]. It reads in pages, so that no statement runs for long.
func (c configStore) HistoryKeys(scope configs.HistoryScope) ([]configs.Key, error) {
	keys := map[configs.Key]bool{}
	var after []any
	for where, n := "", historyPageRows; n == historyPageRows; where = "WHERE nid > ? " {
		var nid int64
		n = 0
		if err := c.store.query(context.Background(), longTimeout, func(q session) error {
			return q.each(func(rows cursor) error {
				var dataID, group, tenant string
				var inScope int
				err := rows.Scan(&nid, &dataID, &group, &tenant, &inScope)
				if key := q.rowKey(dataID, group, tenant); inScope == 1 && isAddressable(key) {
					keys[key] = true
				}
				n++
				return err
			}, fmt.Sprintf("SELECT nid, data_id, group_id, tenant_id, CASE WHEN %s THEN 1 ELSE 0 END FROM his_config_info %sORDER BY nid LIMIT %d",
				q.historyFilter(scope), where, historyPageRows), after...)
		}); err != nil {
			return nil, historyError(err)
		}
		after = []any{nid}
	}
	return slices.Collect(maps.Keys(keys)), nil
}

// HistoryEntry implements [configs.Store].
func (c configStore) HistoryEntry(key configs.Key, id int64) (*configs.HistoryEntry, error) {
	return c.historyEntry(configs.FullHistory, "nid = ? AND data_id = ? AND group_id = ?", id, key.DataID, key.Group)
}

// Previous implements [configs.Store].
func (c configStore) Previous(key configs.Key, configID int64) (*configs.HistoryEntry, error) {
	where := "id = ? AND data_id = ? AND group_id = ? AND op_type <> 'I'" + newestFirst(c.store.opt.Platform) + " LIMIT 1"
	return c.historyEntry(configs.MainHistory, where, configID, key.DataID, key.Group)
}

func (c configStore) historyEntry(scope configs.HistoryScope, where string, args ...any) (p *configs.HistoryEntry, err error) {
	err = c.store.query(context.Background(), c.store.opt.QueryTimeout, func(q session) error {
		list, err := q.queryHistory("content", q.historyFilter(scope)+" AND "+where, args...)
		if len(list) > 0 {
			p = list[0]
		}
		return err
	})
	return p, historyError(err)
}

func historyError(err error) error {
	if err == nil {
		return nil
	}
	return errdefs.Unavailable("cannot read the history: %w", classify(err))
}

// newestFirst returns the ORDER BY clause for the entries of one config. PostgreSQL would walk the
// primary key backwards, through all later entries of other configs.
func newestFirst(p Platform) string {
	if p == PostgreSQL {
		return " ORDER BY nid + 0 DESC"
	}
	return " ORDER BY nid DESC"
}

// lastChange describes the newest entry in the history of a config or gray release.
type lastChange struct {
	id       int64
	at       int64 // Unix milliseconds
	deletion bool
	public   bool // its tenant_id is "public"
}

// historyBatchKeys is how many configs one query looks up in the history.
const historyBatchKeys = 100

// lastChanges returns the last change of each variant of the configs that has a history.
func (q session) lastChanges(keys []configs.Key) (map[configs.Name]lastChange, error) {
	changes := map[configs.Name]lastChange{}
	where, args := whereKeys(keys)
	grayName := "''"
	if q.hasGrayHistory() {
		grayName = "CASE WHEN " + q.formalFilter + " THEN '' ELSE gray_name END"
	}
	return changes, q.each(func(rows cursor) error {
		var dataID, group, tenant, grayName string
		var last, lastDeletion sql.NullInt64
		var at time.Time
		err := rows.Scan(&dataID, &group, &tenant, &grayName, &last, &at, &lastDeletion)
		n, known := configs.Name{Key: q.rowKey(dataID, group, tenant)}, true
		if grayName != "" {
			n.Variant, known = configs.ParseGrayName(grayName)
		}
		if known && last.Int64 >= changes[n].id { // the public namespace has two names
			changes[n] = lastChange{last.Int64, q.decodeTime(at), lastDeletion == last, tenant == naming.DefaultNamespace}
		}
		return err
	}, "SELECT data_id, group_id, tenant_id, "+grayName+", MAX(nid), MAX(gmt_modified), MAX(CASE WHEN op_type = 'D' THEN nid END) "+
		"FROM his_config_info WHERE ("+where+") AND "+q.historyFilter(configs.FullHistory)+" GROUP BY 1, 2, 3, 4", args...)
}

// historyFilter returns the SQL condition for the entries in a scope. It skips the kinds of gray
// releases that Nactor does not serve.
func (q session) historyFilter(scope configs.HistoryScope) string {
	if scope == configs.MainHistory || !q.hasGrayHistory() {
		return q.formalFilter
	}
	return "(" + q.formalFilter + " OR gray_name = 'beta' OR LEFT(gray_name, 4) = 'tag_')"
}

// queryHistory reads history entries. content is the SQL expression for their content.
func (q session) queryHistory(content, where string, args ...any) (list []*configs.HistoryEntry, err error) {
	since25 := "'', '', ''"
	if q.hasGrayHistory() {
		since25 = "publish_type, gray_name, ext_info"
	}
	query := fmt.Sprintf("SELECT nid, id, data_id, group_id, tenant_id, app_name, md5, gmt_modified, src_user, src_ip, op_type, "+
		"%s, %s, %s FROM his_config_info WHERE %s", q.dataKeyExpr(historyTable), content, since25, where)
	err = q.each(func(rows cursor) error {
		p := &configs.HistoryEntry{}
		var group, tenant, op, publishType, grayName, extInfo string
		var modified time.Time
		err := rows.Scan(&p.ID, &p.ConfigID, &p.DataID, &group, &tenant, &p.AppName, &p.MD5, &modified, &p.By.User, &p.By.IP, &op,
			&p.EncryptedDataKey, &p.Content, &publishType, &grayName, &extInfo)
		if err != nil {
			return err
		}
		p.Key, p.Modified = q.rowKey(p.DataID, group, tenant), q.decodeTime(modified)
		p.Op = configs.Op(strings.TrimSpace(op)) // PostgreSQL pads the column with spaces
		if info, ok := configs.ParseExtInfo(extInfo); ok {
			p.Type, p.ExtInfo = info.Type, extInfo
		}
		known := true
		if publishType == "gray" {
			p.Variant, known = configs.ParseGrayName(grayName)
		}
		if known {
			list = append(list, p)
		}
		return nil
	}, query, args...)
	return list, err
}

// insertHistory adds a history entry. It skips one of a gray release if the table cannot mark it as
// such.
func (q session) insertHistory(p *configs.HistoryEntry) error {
	gray := p.Variant != configs.Main
	if gray && !q.hasGrayHistory() {
		return nil
	}
	at := q.encodeTime(p.Modified)
	row, err := q.withDataKey(historyTable, p.EncryptedDataKey, []field{
		{"id", max(0, p.ConfigID)}, // unlike in config_info, the column is unsigned
		{"data_id", p.DataID}, {"group_id", p.Group}, {"tenant_id", q.tenantOf(p.Key)},
		{"app_name", p.AppName}, {"content", p.Content}, {"md5", p.MD5},
		{"gmt_modified", at}, {"src_user", orNull(p.By.User)}, q.sourceIP(historyTable, p.By.IP, ""), {"op_type", string(p.Op)},
	})
	if err != nil {
		return err
	}
	if q.platform != MySQL { // MySQL defaults it to the database's clock; see usesDBClock
		row = append(row, field{"gmt_create", at})
	}
	if q.hasGrayHistory() {
		row = append(row, field{"ext_info", orNull(p.ExtInfo)})
	}
	if gray {
		row = append(row, field{"publish_type", "gray"}, field{"gray_name", p.Variant.GrayName()})
	}
	return q.insert(historyTable, row)
}

// pruneBatch is how many history entries one transaction deletes. A large one would block others.
const pruneBatch = 1000

// PruneHistory implements [configs.Store].
func (c configStore) PruneHistory(ctx context.Context, before int64) error {
	for {
		var ids []any
		err := c.store.transact(ctx, longTimeout, sql.LevelReadCommitted, func(q session) error {
			if err := q.preserveFates(); err != nil {
				return err
			}
			// A DELETE with a subquery would read the whole table.
			query := "SELECT nid FROM his_config_info WHERE gmt_modified < ?"
			if q.historyTimeIndexed {
				query += " ORDER BY gmt_modified"
			}
			ids = nil
			err := q.each(func(rows cursor) error {
				var nid int64
				err := rows.Scan(&nid)
				ids = append(ids, nid)
				return err
			}, fmt.Sprint(query, " LIMIT ", pruneBatch), q.encodeTime(before))
			if err == nil && len(ids) > 0 {
				_, err = q.exec("DELETE FROM his_config_info WHERE nid IN ("+placeholders(len(ids))+")", ids...)
			}
			return err
		})
		if err != nil || len(ids) < pruneBatch {
			return err
		}
	}
}
