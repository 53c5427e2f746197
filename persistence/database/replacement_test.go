package database_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"nactor/persistence/database/databasetest"
)

// testRepublished checks that a config that was published again under the old tenant ID is served,
// also once its history has expired.
func testRepublished(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "republished")
	addRow(t, d, "marked", "public", nacosMarker, 2020)
	for dataID, history := range map[string]string{"deleted": "UD", "again": "DU", "by-sql": "U"} {
		addRow(t, d, dataID, "", "ann", 2020)
		for _, op := range history {
			d.Exec(t, "INSERT INTO his_config_info (id, data_id, group_id, tenant_id, op_type, content, gmt_modified, encrypted_data_key) "+
				"VALUES (0, '"+dataID+"', 'DEFAULT_GROUP', 'public', '"+string(op)+"', 'old', '2020-01-01 00:00:00', '')")
		}
	}
	d.Exec(t, "UPDATE his_config_info SET gmt_modified = '2021-01-01 00:00:00' WHERE data_id = 'by-sql'")
	o := options(t, d)
	o.PublicOnly = true
	s, stop := open(t, o)
	defer stop()
	check := func(when string) {
		if got := get(t, s, "by-sql"); got != nil {
			t.Errorf("%s: a config that was edited and then deleted by SQL is served: %+v", when, got)
		}
		if again, deleted := get(t, s, "again"), get(t, s, "deleted"); again == nil || deleted != nil {
			t.Errorf("%s: got %+v and %+v, want only the first", when, again, deleted)
		}
	}
	check("with the history")
	if err := s.Configurations().PruneHistory(t.Context(), time.Now().UnixMilli()); err != nil {
		t.Fatal(err)
	}
	if err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	check("without it")
}

// testDeletedByNacos33 checks which rows without a twin are served under the default settings, as long
// as their history lasts and afterwards.
func testDeletedByNacos33(t *testing.T, server *databasetest.Server) {
	d := createTables(t, server, "deleted_by_33")
	record := func(dataID, tenant, op string, year int) {
		const insert = "INSERT INTO his_config_info (id, data_id, group_id, tenant_id, op_type, content, gmt_modified, publish_type, gray_name) " +
			"VALUES (0, '%s', 'DEFAULT_GROUP', '%s', '%s', 'old', '%d-01-01 00:00:00', %s)"
		d.Exec(t, fmt.Sprintf(insert, dataID, tenant, op, year, "'formal', ''"), fmt.Sprintf(insert, dataID, tenant, op, year, "'gray', 'beta'"))
	}
	addRow(t, d, "live", "", "ann", 2020)
	addRow(t, d, "live", "public", nacosMarker, 2020)
	addRow(t, d, "duplicate", "", nacosMarker, 2020) // its history has expired
	addRow(t, d, "own-duplicate", "", "nactor_duplicate", 2020)
	addRow(t, d, "original", "", "ann", 2020)
	record("original", "public", "D", 2021)
	addRow(t, d, "of-nacos2", "", "ann", 2020)
	addRow(t, d, "published-again", "", "ann", 2022)
	record("published-again", "public", "D", 2021)
	record("published-again", "", "U", 2022)
	addRow(t, d, "inserted-by-sql", "", "ann", 2022)
	record("inserted-by-sql", "public", "D", 2021)
	addRow(t, d, "rolled-back", "", nacosMarker, 2020)
	record("rolled-back", "public", "I", 2020)
	s, stop := open(t, options(t, d))
	defer stop()
	const others = "of-nacos2[] published-again[] rolled-back[]"
	if got, want := served(t, s), "inserted-by-sql[] live[] "+others; got != want {
		t.Errorf("served %s, want %s", got, want)
	}

	d.Exec(t, "DELETE FROM config_info WHERE tenant_id = 'public'", "DELETE FROM config_info_gray WHERE tenant_id = 'public'")
	record("live", "public", "D", 2023)
	if err := s.Configurations().Sync(t.Context()); err != nil || get(t, s, "live") != nil {
		t.Errorf("after a deletion beside the node: %+v, %v", get(t, s, "live"), err)
	}
	err := errors.Join(s.Reload(t.Context()), s.Configurations().PruneHistory(t.Context(), time.Now().UnixMilli()), s.Reload(t.Context()))
	if got, want := served(t, s), "inserted-by-sql[] "+others; got != want || err != nil {
		t.Errorf("without the history: served %s, want %s; %v", got, want, err)
	}
	if publish(t, s, "duplicate", "again"); get(t, s, "duplicate") == nil {
		t.Error("a hidden config cannot be published")
	}
}

// testHalfCopied checks that a node follows a copy of its database only if that is complete.
func testHalfCopied(t *testing.T, server *databasetest.Server) {
	moved := server.Create(t, "half_copied_to")
	o := options(t, server.Create(t, "half_copied_from"))
	o.SettleTime = time.Hour
	s, stop := open(t, o)
	publishMany(t, s, "c", 20, "1", 5)
	stop()
	o.Servers = []string{moved.DSN()}
	importer, stopImporter := open(t, options(t, moved))
	defer stopImporter()
	publish(t, importer, "newer", "1")
	for _, copied := range []int{5, 20} {
		publishMany(t, importer, "c", copied, "1", 5)
		s, stop = open(t, o)
		if get(t, s, "c19") == nil || settled(s) != (copied == 20) {
			t.Errorf("with %d of 20 copied: %d configs and %+v; want all, and a hold until the copy is complete", copied, count(t, s), s.Status())
		}
		stop()
	}
}
