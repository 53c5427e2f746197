package database

import (
	"fmt"
	"slices"
	"time"
)

// This file finds what would break Nacos if it took the database over: tables of earlier versions, and
// damage by early Nactor releases. It is repaired only if [Options.Repair] is set.

// repair runs a statement if that is allowed. Otherwise, or if it fails, repair logs the problem.
func (s *Store) repair(q session, problem, statement string) bool {
	if !s.opt.Repair {
		s.opt.Logger.Warn(problem+"; to repair it, run the statement or set nactor.db.repair=true", "statement", statement)
		return false
	}
	if _, err := q.exec(statement); err != nil {
		s.opt.Logger.Warn(problem+", and the repair failed", "statement", statement, "err", err)
		return false
	}
	s.opt.Logger.Info("repaired the database", "statement", statement)
	return true
}

// repairColumns changes the columns that Nacos 2.5 and later cannot use, and reports whether it did.
func (s *Store) repairColumns(q session) (repaired bool) {
	all := q.columns
	if !all.has(grayTable.name) {
		return false
	}
	if all.has(betaTable.name) && !all.has(betaTable.name, dataKeyColumn) {
		repaired = s.repair(q, "Nacos 2.5 would not start with this database, because a column is missing",
			"ALTER TABLE "+betaTable.name+" ADD "+dataKeyColumn+" varchar(1024) NOT NULL DEFAULT ''")
	}
	if q.platform != PostgreSQL {
		return repaired
	}
	for _, table := range []string{mainTable.name, grayTable.name, "config_tags_relation", historyTable} {
		if !all[column{table, "tenant_id"}].notNullEmpty {
			repaired = s.repair(q, "Nacos 3.3 would not start with this database, because tenant_id must be NOT NULL DEFAULT ''",
				fmt.Sprintf("UPDATE %s SET tenant_id = '' WHERE tenant_id IS NULL; "+
					"ALTER TABLE %[1]s ALTER tenant_id SET DEFAULT '', ALTER tenant_id SET NOT NULL", table)) || repaired
		}
	}
	if all[column{"tenant_info", "gmt_modified"}].name == "bigint" {
		repaired = s.repair(q, "Nacos 3.2 and later could not create namespaces in this database, because they write timestamps",
			"ALTER TABLE tenant_info ALTER gmt_create TYPE text, ALTER gmt_modified TYPE text") || repaired
	}
	return repaired
}

// maxClockLead is how far a config's timestamp may be ahead of the database's clock.
const maxClockLead = 10 * time.Minute

// repairTimestamps resets config timestamps that are hours ahead of the database's clock. Legacy
// tables are repaired first, because Nacos copies a row from them if it is newer. The others are
// searched only if a full comparison has found such a timestamp.
func (s *Store) repairTimestamps(q session, found bool) error {
	if !q.dbClock {
		return nil
	}
	tables := q.legacyTables
	if found {
		tables = slices.Concat(tables, q.layout.configTables)
	}
	ahead := fmt.Sprintf(" WHERE gmt_modified > NOW() + INTERVAL %d MINUTE", maxClockLead/time.Minute)
	for _, t := range tables {
		n, err := q.queryInt("SELECT COUNT(*) FROM " + t.name + ahead) // unlike UPDATE, this waits for no locks
		if err != nil {
			return err
		}
		if n > 0 {
			s.repair(q, "Nacos would ignore its own changes to some configs, because their timestamps are in the future",
				"UPDATE "+t.name+" SET gmt_modified = NOW()"+ahead)
		}
	}
	return nil
}
