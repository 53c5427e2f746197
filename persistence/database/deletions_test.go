package database_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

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
