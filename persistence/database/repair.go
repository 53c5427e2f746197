package database

import "slices"

// Early Nactor releases treated Nacos 2.4 and 2.5 databases like those of 2.0. This file repairs
// the resulting damage, so that Nacos can use the database again.

// repairColumns adds a column that Nacos 2.5 needs to start.
func (s *Store) repairColumns(q session, all columns) {
	if _, hasColumn := all[column{betaTable.name, dataKeyColumn}]; hasColumn || !all.has(grayTable.name) || !all.has(betaTable.name) {
		return
	}
	statement := "ALTER TABLE " + betaTable.name + " ADD " + dataKeyColumn + " varchar(1024) NOT NULL DEFAULT ''"
	if _, err := q.exec(statement); err != nil {
		s.opt.Logger.Warn("Nacos will not start with this database: a column is missing, and this user may not add it", "statement", statement, "err", err)
		return
	}
	all[column{betaTable.name, dataKeyColumn}] = 1024
}

// repairTimestamps resets config timestamps that are hours ahead of the database's clock. Otherwise
// Nacos would ignore its own changes as outdated until the clock catches up. Legacy tables are
// repaired first, because Nacos copies a row from them if it is newer.
func (q session) repairTimestamps() error {
	if !q.dbClock {
		return nil
	}
	for _, t := range slices.Concat(q.legacyTables, q.layout.configTables) {
		const ahead = " WHERE gmt_modified > NOW() + INTERVAL 10 MINUTE"
		n, err := q.queryInt("SELECT COUNT(*) FROM " + t.name + ahead) // unlike UPDATE, this waits for no locks
		if err == nil && n > 0 {
			_, err = q.exec("UPDATE " + t.name + " SET gmt_modified = NOW()" + ahead)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
