package database_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/persistence/database"
	"nactor/persistence/database/databasetest"
	"nactor/test/proctest"
)

// testFollow checks that a node shows what another one has changed.
func testFollow(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "follow")
	here, stopHere := open(t, options(t, d))
	defer stopHere()
	there, stopThere := open(t, options(t, d))
	defer stopThere()
	told := make(chan []configs.Key, 16)
	there.Configurations().OnChange(func(keys []configs.Key) { told <- keys })

	publish(t, here, "a", "1")
	if keys := <-told; !slices.Equal(keys, []configs.Key{name("a").Key}) || get(t, there, "a").Content != "1" {
		t.Errorf("told of %v, shows %+v", keys, get(t, there, "a"))
	}
	beta := configs.Publish{Name: configs.Name{Key: name("a").Key, Variant: configs.Beta}, Content: "beta", IPs: []string{"1.1.1.1"}}
	if err := here.Configurations().Change(t.Context(), []configs.Name{beta.Name}, func(now []*configs.Config) (configs.Changes, error) { return beta.Apply(now[0], 1) }); err != nil {
		t.Fatal(err)
	}
	<-told
	if c, err := there.Configurations().Get(beta.Name); err != nil || c == nil || c.Content != "beta" || c.Type != configs.DefaultType {
		t.Errorf("a beta release: %+v, %v", c, err)
	}
	remove := func(now []*configs.Config) (configs.Changes, error) {
		return configs.Remove(name("a"), now[0], 1, configs.Author{}), nil
	}
	if err := here.Configurations().Change(t.Context(), []configs.Name{name("a")}, remove); err != nil {
		t.Fatal(err)
	}
	// The tables are read one after the other, so the beta release may go one round earlier.
	for removed := false; !removed; {
		<-told
		e, err := there.Configurations().Entry(name("a").Key)
		if err != nil {
			t.Fatal(err)
		}
		removed = e == nil
	}

	// What is changed by hand has no history: somebody has to say so.
	publish(t, here, "b", "1")
	d.Exec(t, "UPDATE config_info SET content = 'by hand' WHERE data_id = 'b'")
	there.Reread(name("b").Key)
	proctest.Eventually(t, time.Minute, "what was changed by hand", func() bool { return get(t, there, "b") != nil && get(t, there, "b").Content == "by hand" })

	createUser(t, here, "admin", true)
	createUser(t, here, "ann", false)
	for _, c := range []auth.Change{
		auth.AddRole{Role: auth.Role{Name: "R", User: "ann"}},
		auth.AddPermission{Permission: auth.Permission{Role: "R", Resource: "dev:*:*", Action: "r"}},
		auth.SetPassword{User: auth.User{Name: "ann", Hash: "another"}},
	} {
		if err := here.Accounts().Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	ns := naming.Namespace{ID: "dev", Name: "Development", Description: "d"}
	for _, want := range []bool{true, false} { // the second time it is there
		if ok, err := here.Namespaces().CreateNamespace(t.Context(), ns); ok != want || err != nil {
			t.Errorf("created: %t, %v", ok, err)
		}
	}
	ns.Name = "Dev"
	if err := here.Namespaces().UpdateNamespace(t.Context(), ns); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, time.Minute, "users and namespaces", func() error {
		tables := there.Accounts().Accounts().Tables()
		if len(tables.Permissions) != 1 || !slices.ContainsFunc(tables.Users, func(u auth.User) bool { return u.Hash == "another" }) || !slices.Contains(there.Namespaces().Namespaces(), ns) {
			return fmt.Errorf("%+v, %v", tables, there.Namespaces().Namespaces())
		}
		return nil
	})
	// Who has signed in with an old password can be told from who has the new one.
	if err := here.Accounts().Change(t.Context(), auth.SetPassword{User: auth.User{Name: "ann", Hash: "third"}}); err != nil {
		t.Fatal(err)
	}
	there.Reread()
	proctest.Eventually(t, time.Minute, "the time of the password", func() bool {
		u, _ := there.Accounts().Accounts().User("ann")
		return u.Hash == "third" && u.Since > 0
	})
	if err := here.Accounts().Change(t.Context(), auth.RemoveUser{Name: "ann"}); err != nil {
		t.Fatal(err)
	}
	if left := d.Text(t, "SELECT COUNT(*) FROM roles WHERE username = 'ann'"); left != "0" {
		t.Errorf("%s roles of a removed user are left", left)
	}
}

// testLateEntry checks that a change is seen although others that began later were committed first.
func testLateEntry(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "late")
	s, stop := open(t, options(t, d))
	defer stop()
	publish(t, s, "late", "before")
	id := d.Text(t, "SELECT id FROM config_info")
	slow := d.Begin(t)
	slow.Exec(t, "UPDATE config_info SET content = 'after' WHERE id = "+id, "INSERT INTO his_config_info (id, data_id, group_id, content, tenant_id, op_type) VALUES (1, 'late', 'DEFAULT_GROUP', 'before', '', 'U')")
	other, stopOther := open(t, options(t, d))
	defer stopOther()
	publish(t, s, "first", "1")
	proctest.Eventually(t, time.Minute, "the change that was committed first", func() bool { return get(t, other, "first") != nil })
	slow.Commit(t)
	for _, s := range []*database.Store{s, other} {
		proctest.Eventually(t, time.Minute, "the late one", func() bool { return get(t, s, "late").Content == "after" })
	}
}

// testAdministrators checks that the rules hold for all nodes together: there is one first administrator, and the
// last one stays.
func testAdministrators(t *testing.T, server *databasetest.Server) {
	d := server.Create(t, "administrators")
	nodes := make([]*database.Store, 3)
	var starting sync.WaitGroup
	for i := range nodes {
		starting.Go(func() {
			var err error
			if nodes[i], err = database.Open(t.Context(), options(t, d)); err != nil {
				t.Errorf("nodes that make the tables at the same time: %v", err)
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
	// at once has each node make a change, and returns how many could.
	atOnce := func(change func(node int) auth.Change) (done int) {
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
			case naming.KindOf(err) != naming.KindInvalid:
				t.Error(err)
			}
		}
		return done
	}
	if n := atOnce(func(i int) auth.Change { return auth.FirstAdmin{User: auth.User{Name: fmt.Sprint("first", i)}} }); n != 1 {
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
	if n := atOnce(func(i int) auth.Change {
		return auth.RemoveRole{Role: auth.Role{Name: auth.AdminRole, User: fmt.Sprint("admin", i)}}
	}); n != len(nodes)-1 {
		t.Errorf("%d of %d administrators were removed", n, len(nodes))
	}
}
