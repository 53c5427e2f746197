package database_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/proctest"
)

// testPolling checks that a node sees another node's changes.
func testPolling(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "follow")
	writer, stopWriter := open(t, options(t, d))
	defer stopWriter()
	reader, stopReader := open(t, options(t, d))
	defer stopReader()
	notified := make(chan []configs.Key, 16)
	reader.Configurations().OnChange(func(keys []configs.Key) { notified <- keys })

	publish(t, writer, "a", "1")
	if keys := <-notified; !slices.Equal(keys, []configs.Key{name("a").Key}) || get(t, reader, "a").Content != "1" {
		t.Errorf("notified of %v, has %+v", keys, get(t, reader, "a"))
	}
	beta := configs.Publish{Name: configs.Name{Key: name("a").Key, Variant: configs.Beta}, Content: "beta", IPs: []string{"1.1.1.1"}}
	if err := writer.Configurations().Change(t.Context(), []configs.Name{beta.Name}, func(current []*configs.Config) (configs.Changes, error) { return beta.Apply(current[0], 1) }); err != nil {
		t.Fatal(err)
	}
	<-notified
	if c, err := reader.Configurations().Get(beta.Name); err != nil || c == nil || c.Content != "beta" || c.Type != configs.DefaultType {
		t.Errorf("a beta release: %+v, %v", c, err)
	}
	remove := func(current []*configs.Config) (configs.Changes, error) {
		return configs.Remove(name("a"), current[0], 1, configs.Author{}), nil
	}
	if err := writer.Configurations().Change(t.Context(), []configs.Name{name("a")}, remove); err != nil {
		t.Fatal(err)
	}
	// The tables are read one after the other, so the beta release may disappear one round earlier.
	for removed := false; !removed; {
		<-notified
		e, err := reader.Configurations().Entry(name("a").Key)
		if err != nil {
			t.Fatal(err)
		}
		removed = e == nil
	}

	// A manual change leaves no history entry, so it needs an explicit Reread.
	publish(t, writer, "b", "1")
	d.Exec(t, "UPDATE config_info SET content = 'by hand' WHERE data_id = 'b'")
	reader.Reread(name("b").Key)
	if err := reader.AwaitRereads(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := get(t, reader, "b"); got == nil || got.Content != "by hand" {
		t.Errorf("after the reread the copy has %+v, want the manual change", got)
	}

	createUser(t, writer, "admin", true)
	createUser(t, writer, "ann", false)
	for _, c := range []auth.Change{
		auth.AddRole{Role: auth.Role{Name: "R", User: "ann"}},
		auth.AddPermission{Permission: auth.Permission{Role: "R", Resource: "dev:*:*", Action: "r"}},
		auth.SetPassword{User: auth.User{Name: "ann", Hash: "another"}},
	} {
		if err := writer.Accounts().Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	ns := naming.Namespace{ID: "dev", Name: "Development", Description: "d"}
	for _, want := range []bool{true, false} { // the second time it already exists
		if ok, err := writer.Namespaces().CreateNamespace(t.Context(), ns); ok != want || err != nil {
			t.Errorf("created: %t, %v", ok, err)
		}
	}
	ns.Name = "Dev"
	if err := writer.Namespaces().UpdateNamespace(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, time.Minute, "users and namespaces are synced", func() error {
		tables := reader.Accounts().Accounts().Tables()
		if len(tables.Permissions) != 1 || !slices.ContainsFunc(tables.Users, func(u auth.User) bool { return u.Hash == "another" }) || !slices.Contains(reader.Namespaces().Namespaces(), ns) {
			return fmt.Errorf("%+v, %v", tables, reader.Namespaces().Namespaces())
		}
		return nil
	})
	// The time of a password change is recorded, so that older tokens can be rejected.
	if err := writer.Accounts().Change(t.Context(), auth.SetPassword{User: auth.User{Name: "ann", Hash: "third"}}); err != nil {
		t.Fatal(err)
	}
	reader.Reread()
	proctest.Eventually(t, time.Minute, "the password change time is recorded", func() bool {
		u, _ := reader.Accounts().Accounts().User("ann")
		return u.Hash == "third" && u.Since > 0
	})
	if err := writer.Accounts().Change(t.Context(), auth.RemoveUser{Name: "ann"}); err != nil {
		t.Fatal(err)
	}
	if left := d.QueryString(t, "SELECT COUNT(*) FROM roles WHERE username = 'ann'"); left != "0" {
		t.Errorf("%s roles of a removed user are left", left)
	}
}

// testLateEntry checks that a change is seen even if transactions that began later committed first.
func testLateEntry(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "late")
	s, stop := open(t, options(t, d))
	defer stop()
	publish(t, s, "late", "before")
	id := d.QueryString(t, "SELECT id FROM config_info")
	slow := d.Begin(t)
	slow.Exec(t, "UPDATE config_info SET content = 'after' WHERE id = "+id, "INSERT INTO his_config_info (id, data_id, group_id, content, tenant_id, op_type) VALUES (1, 'late', 'DEFAULT_GROUP', 'before', '', 'U')")
	other, stopOther := open(t, options(t, d))
	defer stopOther()
	publish(t, s, "first", "1")
	proctest.Eventually(t, time.Minute, "the earlier commit is visible", func() bool { return get(t, other, "first") != nil })
	slow.Commit(t)
	for _, s := range []*database.Store{s, other} {
		proctest.Eventually(t, time.Minute, "the late commit is visible", func() bool { return get(t, s, "late").Content == "after" })
	}
}

// testAdministrators checks that the account rules hold across nodes: only one first administrator
// is created, and the last administrator cannot be removed.
func testAdministrators(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "administrators")
	nodes := make([]*database.Store, 3)
	var starting sync.WaitGroup
	for i := range nodes {
		starting.Go(func() {
			var err error
			if nodes[i], err = database.Open(t.Context(), options(t, d)); err != nil {
				t.Errorf("nodes that create the tables at the same time: %v", err)
			}
		})
	}
	starting.Wait()
	if t.Failed() {
		return
	}
	for _, s := range nodes {
		defer s.Close()
	}
	// concurrently makes one change on each node, and returns how many succeeded.
	concurrently := func(change func(node int) auth.Change) (done int) {
		var all sync.WaitGroup
		errs := make([]error, len(nodes))
		for i, s := range nodes {
			all.Go(func() { errs[i] = s.Accounts().Change(t.Context(), change(i)) })
		}
		all.Wait()
		for _, err := range errs {
			switch {
			case err == nil:
				done++
			case errdefs.KindOf(err) != errdefs.KindInvalid:
				t.Error(err)
			}
		}
		return done
	}
	if n := concurrently(func(i int) auth.Change { return auth.FirstAdmin{User: auth.User{Name: fmt.Sprint("first", i)}} }); n != 1 {
		t.Errorf("there are %d first administrators", n)
	}
	for i := range nodes {
		createUser(t, nodes[0], fmt.Sprint("admin", i), true)
	}
	first := nodes[0].Accounts().Accounts()
	for _, u := range first.Tables().Users {
		if first.Admin(u.Name) && u.Name[:5] == "first" {
			if err := nodes[0].Accounts().Change(t.Context(), auth.RemoveRole{Role: auth.Role{Name: auth.AdminRole, User: u.Name}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	if n := concurrently(func(i int) auth.Change {
		return auth.RemoveRole{Role: auth.Role{Name: auth.AdminRole, User: fmt.Sprint("admin", i)}}
	}); n != len(nodes)-1 {
		t.Errorf("%d of %d administrators were removed", n, len(nodes))
	}
}

// testManyAccountChanges makes as many concurrent changes as a restore. As separate serializable
// transactions, they would deadlock until they time out.
func testManyAccountChanges(t *testing.T, server *databasetest.Server) {
	s, stop := open(t, options(t, server.Create(t, "many_account_changes")))
	defer stop()
	const users = 64
	var all sync.WaitGroup
	for i := range users {
		all.Go(func() {
			if err := s.Accounts().Change(t.Context(), auth.CreateUser{User: auth.User{Name: fmt.Sprint("user", i)}}); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if n := len(s.Accounts().Accounts().Tables().Users); n != users {
		t.Errorf("%d of %d users were created", n, users)
	}
}

// testRejectionInABatch checks that a rejected change is not reported as committed when the reload of
// the other changes is late.
func testRejectionInABatch(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "rejection_in_a_batch")
	s, stop := open(t, options(t, d))
	defer stop()
	create := func(name string) error {
		return s.Accounts().Change(t.Context(), auth.CreateUser{User: auth.User{Name: name}})
	}
	var accepted sync.WaitGroup
	defer accepted.Wait()
	resume := s.PauseRefreshes()
	defer resume()
	accepted.Go(func() { _ = create("first") })
	proctest.Eventually(t, proctest.Timeout, "the first user is committed", func() bool {
		return d.QueryString(t, "SELECT COUNT(*) FROM users WHERE username = 'first'") == "1"
	})
	accepted.Go(func() { _ = create("second") })
	if err := create("first"); !errdefs.IsRejection(err) {
		t.Errorf("creating a user again: %v", err)
	}
}
