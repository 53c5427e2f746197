package database_test

import (
	"context"
	"errors"
	"flag"
	"log/slog"
	"sync"
	"testing"
	"time"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/persistence/file"
	"nactor/test/harness/leaktest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", "16"); err != nil { // the tests mostly wait, and use little CPU
		panic(err)
	}
	leaktest.Main(m)
}

func TestMySQL(t *testing.T)      { testPlatform(t, databasetest.MySQL) }
func TestPostgreSQL(t *testing.T) { testPlatform(t, databasetest.PostgreSQL) }

// testPlatform runs all tests against one server.
func testPlatform(t *testing.T, platform string) {
	t.Parallel()
	server := databasetest.Start(t, platform)
	t.Run("running", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T, *databasetest.Server){
			"marks": testMarks, "primary keys": testPrimaryKeys, "account columns": testAccountColumns, "unreadable accounts": testUnreadableAccounts,
			"configurations": testConfigurations, "open errors": testOpenErrors, "nacos": testNacos, "gray": testGray, "recorded": testRecorded, "clock": testClock, "many rows": testManyRows,
			"public rows": testPublicRows, "public writes": testPublicWrites, "stays hidden": testStaysHidden,
			"republished": testRepublished, "deleted by Nacos 3.3": testDeletedByNacos33, "half copied": testHalfCopied,
			"known deletions": testKnownDeletions, "wiped": testWiped, "lost configs": testLostConfigs, "identity": testIdentity,
			"backup into wiped": testBackupIntoWiped, "deleted twice": testDeletedTwice,
			"Nacos 3.3": testNacos33, "repairs": testRepairs,
			"polling": testPolling, "late entry": testLateEntry, "administrators": testAdministrators, "bindings": testBindings,
			"many account changes": testManyAccountChanges, "rejection in a batch": testRejectionInABatch,
			"irregular rows": testIrregularRows, "optional tables": testOptionalTables, "PostgreSQL settings": testPostgreSQLSettings,
			"restore": testRestore, "rewind": testRewind, "vanished": testVanished, "users vanished": testUsersVanished, "ids": testIDs,
			"rewind while stopped": testRewindWhileStopped, "split proxy": testSplitProxy, "evidence": testEvidence, "outdated copy": testOutdatedCopy,
			"split reads": testSplitReads, "slow catalog": testSlowCatalog, "locked tables": testLockedTables, "emptied": testEmptied,
			"remedies": testRemedies, "reappearing rows": testReappearingRows, "start during reload": testStartDuringReload, "large history": testLargeHistory,
		} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, server)
			})
		}
		if platform == databasetest.MySQL {
			t.Run("altered table", func(t *testing.T) { t.Parallel(); testAlteredTable(t, server) })
		} else {
			t.Run("no primary key", func(t *testing.T) { t.Parallel(); testNoPrimaryKey(t, server) })
		}
	})
	t.Run("switchover", func(t *testing.T) { tier.Full(t); testSwitchover(t, server) })
	t.Run("outage", func(t *testing.T) { testOutage(t, server) })
	t.Run("unavailable", func(t *testing.T) { tier.Full(t); testUnavailable(t, server) })
}

func options(t *testing.T, d databasetest.Database) database.Options {
	return database.Options{
		Platform: database.Platform(d.Platform), Servers: []string{d.DSN()}, CopyDir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(t.Output(), nil)),
		ConnectTimeout: time.Minute, QueryTimeout: time.Minute, // generous: these only detect a hang
		SettleTime: 500 * time.Millisecond,
		Fatal:      func(err error) { t.Error(err) },
	}
}

// open opens a store and runs it until the returned function is called.
func open(t *testing.T, o database.Options) (*database.Store, func()) {
	t.Helper()
	var s *database.Store
	var err error
	// A process that a parallel test is starting shares this one's file locks until its exec.
	proctest.Eventually(t, proctest.Timeout, "the local copy is unlocked", func() bool {
		s, err = database.Open(t.Context(), o)
		return !errors.Is(err, file.ErrLocked)
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	return s, sync.OnceFunc(func() {
		stop()
		running.Wait()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}

func testConfigurations(t *testing.T, server *databasetest.Server) {
	o := options(t, server.Create(t, "suite"))
	configstest.TestStore(t, func() (configs.Store, func()) {
		s, stop := open(t, o)
		return s.Configurations(), stop
	})
}

// The row alone says whether a version is direct: a new node knows it, and another server's write ends it.
func testMarks(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "marks")
	name, by := configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, configs.Author{IP: "10.0.0.1"}
	s, stop := open(t, options(t, d))
	p := configs.Publish{Name: name, Content: "hotfix", Source: configs.Direct, By: by}
	err := s.Configurations().Change(t.Context(), []configs.Name{name}, func(current []*configs.Config) (configs.Changes, error) {
		return p.Apply(current[0], time.Now().UnixMilli())
	})
	stop()
	if err != nil {
		t.Fatal(err)
	}
	for _, direct := range []bool{true, false} {
		s, stop := open(t, options(t, d))
		if c, err := s.Configurations().Get(name); err != nil || c == nil || c.Direct != direct || c.IP != by.IP {
			t.Errorf("want direct = %t: %+v, %v", direct, c, err)
		}
		stop()
		d.Exec(t, "UPDATE config_info SET src_ip = '10.0.0.1'") // MySQL compares it as equal to the marked address
	}
}

// Managed databases reject a table without a primary key.
func testPrimaryKeys(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "primary_keys")
	_, stop := open(t, options(t, d))
	stop()
	const own = "table_schema IN ('primary_keys', 'public')"
	tables := d.QueryString(t, "SELECT COUNT(*) FROM information_schema.tables WHERE "+own)
	keys := d.QueryString(t, "SELECT COUNT(*) FROM information_schema.table_constraints WHERE constraint_type = 'PRIMARY KEY' AND "+own)
	if tables == "0" || keys != tables {
		t.Errorf("%s of %s tables have a primary key", keys, tables)
	}
}
