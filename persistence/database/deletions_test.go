package database_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nactor/internal/auth/access"
	"nactor/internal/backup"
	backupserver "nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
)

// wantAnnounced checks of which of the configs a listener would be told that they were deleted.
func wantAnnounced(t *testing.T, s *database.Store, when, among, want string) {
	t.Helper()
	service, err := center.New(center.Config{Store: database.Shared{Store: s}.Configurations()})
	if err != nil {
		t.Fatal(err)
	}
	var announced []string
	for dataID := range strings.FieldsSeq(among) {
		if service.AnnouncesAbsence(name(dataID).Key) {
			announced = append(announced, dataID)
		}
	}
	if got := strings.Join(announced, " "); got != want {
		t.Errorf("%s: the deletion of %q is announced, want %q", when, got, want)
	}
}

func removeConfig(t *testing.T, s *database.Store, dataID string) {
	t.Helper()
	change(t, s, name(dataID), func(current *configs.Config) (configs.Changes, error) {
		return configs.Remove(name(dataID), current, time.Now().UnixMilli(), configs.Author{}), nil
	})
}

// testKnownDeletions checks the ways in which a node learns of a deletion, and that it remembers them.
func testKnownDeletions(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "known_deletions")
	o := options(t, d)
	s, stop := open(t, o)
	defer stop()
	for dataID := range strings.FieldsSeq("here there watched unwatched stays") {
		publish(t, s, dataID, "1")
	}
	other, stopOther := open(t, options(t, d))
	defer stopOther()
	const all = "here there brief watched unwatched stays never"
	removeConfig(t, s, "here")
	removeConfig(t, s, "never")
	removeConfig(t, other, "there")
	s.Reread(name("there").Key)
	if err := s.AwaitRereads(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantAnnounced(t, s, "through the API", all, "here there")
	d.Exec(t, "DELETE FROM config_info WHERE data_id = 'watched'")
	await(t, s, "the copy follows", func() bool { return get(t, s, "watched") == nil })
	stop()

	publish(t, other, "brief", "1")
	removeConfig(t, other, "brief")
	stopOther()
	d.Exec(t, "DELETE FROM config_info WHERE data_id = 'unwatched'")
	s, stop = open(t, o)
	defer stop()
	wantAnnounced(t, s, "after a restart", all, "here there brief watched unwatched")
	other, stopOther = open(t, options(t, d))
	defer stopOther()
	wantAnnounced(t, other, "on a new node", all, "here there brief")
}

// testWiped checks that a node keeps its configs until an operator accepts that the database is empty.
func testWiped(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "wiped")
	o := options(t, d)
	o.KeepVanished = time.Millisecond
	s, stop := open(t, o)
	defer stop()
	publishMany(t, s, "c", 3, "1", 1)
	other, stopOther := open(t, options(t, d))
	defer stopOther()
	d.Exec(t, "DELETE FROM his_config_info", "DELETE FROM config_info")
	s.Reread(name("c0").Key) // as from a node that still has the right database
	for _, s := range []*database.Store{s, other} {
		await(t, s, "the loss is reported", func() bool { return s.Status() == database.Status{Vanished: 3} })
	}
	publish(t, s, "new", "1")
	change(t, s, configs.Name{Key: name("c1").Key, Variant: configs.Beta}, func(*configs.Config) (configs.Changes, error) {
		return configs.Changes{Remove: []configs.Name{{Key: name("c1").Key, Variant: configs.Beta}}}, nil
	})
	if get(t, s, "c1") == nil {
		t.Fatal("stopping a gray release has deleted its config")
	}
	removeConfig(t, other, "c2")
	await(t, s, "a kept config is deleted through another node", func() bool { return get(t, s, "c2") == nil })
	for _, when := range []string{"later", "after a restart"} {
		for i := range 3 { // each is a comparison
			publish(t, s, "new", fmt.Sprint(when, i))
			if err := s.Configurations().Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if count(t, s) != 3 || s.Status() != (database.Status{Vanished: 2}) {
			t.Errorf("%s: %d configs, %+v", when, count(t, s), s.Status())
		}
		stop()
		s, stop = open(t, o)
		defer stop()
	}
	if err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantAnnounced(t, s, "after a reload", "c0 c1 c2 new", "c0 c1 c2")
}

// testBackupIntoWiped checks that restoring a backup writes what only the local copy still has.
func testBackupIntoWiped(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "backup_into_wiped")
	s, stop := open(t, options(t, d))
	defer stop()
	createUser(t, s, "admin", true)
	for dataID := range strings.FieldsSeq("same newer overwritten") {
		publish(t, s, dataID, "cached")
	}
	d.Exec(t, "DELETE FROM users", "DELETE FROM roles", "DELETE FROM his_config_info", "DELETE FROM config_info")
	await(t, s, "the loss is reported", func() bool { return s.Status() == database.Status{Vanished: 4} })

	shared := database.Shared{Store: s, ConfigsChanged: func([]configs.Name) {}, AccountsChanged: func() {}}
	service, err := center.New(center.Config{Store: shared.Configurations()})
	if err != nil {
		t.Fatal(err)
	}
	to := backupserver.Server{Configs: service, Access: access.New(access.Config{Store: shared.Accounts()})}
	config := func(dataID, content string) *backup.Object {
		c := backup.ConfigOf(get(t, s, dataID))
		c.Content = content
		return &backup.Object{Config: c}
	}
	const otherHash = "$2a$10$Jx/NwLUG4Ua6.6R/sfQwYuGOEK9XZbDgWdVsemTPF.dhWmXNp.kpO"
	const rows = "SELECT (SELECT COUNT(*) FROM config_info) + (SELECT COUNT(*) FROM users) + (SELECT COUNT(*) FROM roles)"
	for _, dryRun := range []bool{true, false} {
		for _, tt := range []struct {
			object             *backup.Object
			overwrite, differs bool
		}{
			{object: &backup.Object{User: &backup.User{Name: "admin", Hash: otherHash}}, differs: true},
			{object: config("same", "cached")},
			{object: config("newer", "backup"), differs: true},
			{object: config("overwritten", "backup"), overwrite: true},
		} {
			result, err := to.Put(t.Context(), tt.object, backupserver.PutOptions{Overwrite: tt.overwrite, DryRun: dryRun})
			if err != nil || (len(result.Differs) > 0) != tt.differs {
				t.Errorf("%s: %+v, %v", tt.object.ID(), result, err)
			}
		}
		if got, want := d.QueryString(t, rows), map[bool]string{true: "0", false: "5"}[dryRun]; got != want {
			t.Fatalf("dry run %t: the database has %s rows, want %s", dryRun, got, want)
		}
	}
	await(t, s, "nothing is missing", func() bool { return s.Status() == database.Status{} })
	if newer, overwritten := get(t, s, "newer").Content, get(t, s, "overwritten").Content; newer != "cached" || overwritten != "backup" {
		t.Errorf("the contents are %q and %q", newer, overwritten)
	}
}

// testDeletedTwice checks that deleting a config whose row is already gone reaches the other nodes, and
// leaves one history entry.
func testDeletedTwice(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "deleted_twice")
	s, stop := open(t, options(t, d))
	defer stop()
	publish(t, s, "by-sql", "1")
	publish(t, s, "by-api", "1")
	idle, err := database.Open(t.Context(), options(t, d)) // it does not poll
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	removeConfig(t, s, "by-api")
	d.Exec(t, "DELETE FROM config_info WHERE data_id = 'by-sql'")
	for dataID := range strings.FieldsSeq("by-api by-sql") {
		removeConfig(t, idle, dataID)
		if n := d.QueryString(t, "SELECT COUNT(*) FROM his_config_info WHERE op_type = 'D' AND data_id = '"+dataID+"'"); n != "1" {
			t.Errorf("%s has %s deletions in the history", dataID, n)
		}
	}
}

// testLostConfigs checks that a config which another database lacks does not count as deleted.
func testLostConfigs(t *testing.T, server *databasetest.Server) {
	d, another := server.Create(t, "lost"), server.Create(t, "lost_another")
	s, stop := open(t, options(t, another))
	publish(t, s, "theirs", "1")
	stop()
	o := options(t, d)
	s, stop = open(t, o)
	defer stop()
	created := time.Now()
	publish(t, s, "restored", "1")
	publish(t, s, "dropped", "1")
	removeConfig(t, s, "dropped")
	publish(t, s, "dropped", "again")
	await(t, s, "a new table gets another creation time", func() bool { return time.Since(created) > time.Second })
	replaceTable(t, d, "config_info", "data_id = 'restored'")
	await(t, s, "the copy follows the restore", func() bool { return settled(s) && count(t, s) == 1 })
	wantAnnounced(t, s, "after a restore", "dropped", "")
	stop()

	o.Servers = []string{another.DSN()}
	s, stop = open(t, o)
	defer stop()
	if get(t, s, "restored") != nil {
		t.Error("the node has not followed")
	}
	wantAnnounced(t, s, "on another database", "restored dropped", "")
}
