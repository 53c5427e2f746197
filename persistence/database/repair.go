package database

import "slices"

// Early versions of this program have used databases of Nacos 2.4 and 2.5 as if they were those of 2.0. What follows
// puts right what they have left, so that Nacos can go on with it.

// mendColumns adds a column without which Nacos 2.5 does not start.
func (s *Store) mendColumns(q session, all columns) {
	if _, whole := all[column{betaTable.name, dataKeyColumn}]; whole || !all.has(grayTable.name) || !all.has(betaTable.name) {
		return
	}
	statement := "ALTER TABLE " + betaTable.name + " ADD " + dataKeyColumn + " varchar(1024) NOT NULL DEFAULT ''"
	if _, err := q.exec(statement); err != nil {
		s.opt.Logger.Warn("Nacos could not start with this database any more: a column is missing, and this user may not add it", "statement", statement, "err", err)
		return
	}
	all[column{betaTable.name, dataKeyColumn}] = 1024
}

// mendTimes dates texts now that are hours ahead of the clock of the database: Nacos would take none of its own changes for
// newer until then. Older tables go first: what is newer there, Nacos copies.
func (q session) mendTimes() error {
	if !q.clock {
		return nil
	}
	for _, t := range slices.Concat(q.older, q.generation.texts) {
		const ahead = " WHERE gmt_modified > NOW() + INTERVAL 10 MINUTE"
		n, err := q.number("SELECT COUNT(*) FROM " + t.name + ahead) // unlike UPDATE it waits for nobody
		if err == nil && n > 0 {
			_, err = q.exec("UPDATE " + t.name + " SET gmt_modified = NOW()" + ahead)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
