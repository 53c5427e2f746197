package database

import (
	"database/sql"
	"math"
	"time"

	"nactor/internal/configs"
)

// datedByClock reports whether texts have the time of the database's clock, as since Nacos 2.4. Every Nacos before could
// have made the tables, but the history has both: gmt_create by the clock, gmt_modified in the zone of the settings.
func (q session) datedByClock(all columns) (bool, error) {
	if q.platform != MySQL { // where both are the same
		return false, nil
	}
	type entry struct{ created, modified time.Time }
	newest, keys := map[configs.Key]entry{}, []configs.Key(nil)
	if err := q.dates(historyTable+" ORDER BY nid DESC LIMIT 100", nil, func(k configs.Key, created, modified time.Time) {
		if _, later := newest[k]; !later {
			newest[k], keys = entry{created, modified}, append(keys, k)
		}
	}); err != nil {
		return false, err
	}
	near := func(a, b time.Time) int {
		if a.Sub(b).Abs() < time.Minute {
			return 1
		}
		return 0
	}
	byClock := 0
	if len(keys) > 0 {
		where, args := whereKeys(keys)
		if err := q.dates(mainTable.name+" WHERE "+where, args, func(k configs.Key, _, modified time.Time) {
			byClock += near(modified, newest[k].created) - near(modified, newest[k].modified)
		}); err != nil {
			return false, err
		}
	}
	length := all[column{mainTable.name, dataKeyColumn}]
	return byClock > 0 || byClock == 0 && length > 0 && length < math.MaxUint16, nil // it is shorter since 2.4
}

// dates reads the times of configurations as they are stored.
func (q session) dates(from string, args []any, visit func(k configs.Key, created, modified time.Time)) error {
	return q.each(func(rows *sql.Rows) error {
		var dataID string
		var group, tenant sql.NullString
		var created, modified time.Time
		err := rows.Scan(&dataID, &group, &tenant, &created, &modified)
		k, _ := q.rowKey(dataID, group, tenant)
		visit(k, created, modified)
		return err
	}, "SELECT data_id, group_id, tenant_id, gmt_create, gmt_modified FROM "+from, args...)
}

// atClock is a time in UTC that is stored as the clock of the database shows it.
type atClock time.Time

const clockZone = "@@session.time_zone"

// textColumn is column for the times of texts, timeOf the expression that reads one, and textTime what it says.
func (m *master) textColumn(ms int64) any {
	if m.clock {
		return atClock(time.UnixMilli(ms).UTC().Truncate(time.Second))
	}
	return m.column(ms)
}

func (m *master) timeOf(column string) string {
	if m.clock {
		return "CONVERT_TZ(" + column + ", " + clockZone + ", '+00:00')"
	}
	return column
}

func (m *master) textTime(t time.Time) int64 {
	if m.clock && !t.IsZero() {
		return t.UnixMilli()
	}
	return m.time(t)
}
