package reconcile_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

func newLocal(t *distrosim.T) reconcile.Local {
	store, err := center.New(center.Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	return reconcile.Local{Server: &server.Server{Settings: namingtest.NewOracle(namingtest.V1).Settings(), Configs: store}}
}

// change applies "a=1" to a config, "ns=1" to a namespace, and "beta=1" to a gray release of a. No value deletes.
func change(t *distrosim.T, to reconcile.Target, assignment string) {
	name, value, _ := strings.Cut(assignment, "=")
	o := &backup.Object{Config: &backup.Config{Group: "G", DataID: name, Content: value}}
	exists := false
	switch name {
	case "ns":
		o = &backup.Object{Namespace: &backup.Namespace{ID: name, Name: value}}
		exists = strings.Contains(describe(t, to), "ns=")
	case "beta":
		o.Config = &backup.Config{Group: "G", DataID: "a", Content: value, GrayRelease: "beta", BetaIPs: []string{"127.0.0.1"}}
	}
	var err error
	if value == "" {
		err = to.Remove(t.Context(), o)
	} else {
		err = to.Put(t.Context(), o, exists)
	}
	if err != nil {
		t.Errorf("%s: %v", assignment, err)
	}
}

func describe(t *distrosim.T, s reconcile.Source) string {
	var all []string
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configs} {
		for o, err := range s.Contents(t.Context(), kind) {
			switch {
			case err != nil:
				t.Error(err)
			case o.Config == nil:
				all = append(all, "ns="+o.Namespace.Name)
			case o.Config.GrayRelease != "":
				all = append(all, "beta="+o.Config.Content)
			default:
				all = append(all, o.Config.DataID+"="+o.Config.Content)
			}
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// In a script, N: writes at Nactor, J: at Java, and race: at Java just before the next copy arrives.
func TestMerger(t *testing.T) {
	for _, c := range []struct{ name, script, want, discarded string }{
		{"Nactor's changes", "N:a=1 N:b=1 N:ns=1 merge N:a=2 N:b= N:ns=2 N:beta=1", "a=2 beta=1 ns=2", ""},
		{"new at Java", "J:a=1 J:ns=1 merge J:b=1 J:beta=1", "a=1 b=1 beta=1 ns=1", ""},
		{"changed at Java", "N:a=1 N:ns=1 merge J:a=2 J:ns=2", "a=2 ns=2", ""},
		{"deleted at Java", "N:a=1 N:b=1 N:beta=1 N:ns=1 merge J:b= J:beta= J:ns=", "a=1", ""},
		{"in turns", "merge J:a=1 merge N:a=2 merge J:a=3", "a=3", ""},
		{"old data", "J:a=0 J:b=0 J:beta=0 J:ns=0 start N:a=1", "a=1", ""},
		{"a config on both sides", "N:a=1 merge J:a=2 N:a=3", "a=3", "both sides"},
		{"a namespace on both sides", "N:ns=1 merge J:ns= N:ns=3", "ns=3", "namespace ns was changed on both sides"},
		{"the same on both sides", "N:a=1 merge J:a=2 N:a=2", "a=2", ""},
		{"before the first copy", "N:a=1 J:a=2", "a=2", "Nactor's version is discarded"},
		{"overwritten by the first copy", "N:a=1 race:a=2", "a=2", ""},
		{"a deletion overwritten by the first copy", "J:a=0 start N:a=1 race:a=", "", ""},
		{"overwritten by a change", "N:a=1 merge N:a=3 race:a=2", "a=3", "both sides"},
		{"a config with the default password", "N:a=1 J:a=2 secure J:b=1", "a=1 b=1", "default password"},
		{"a namespace with the default password", "J:ns=1 secure", "", "default password"},
		{"a deletion with the cached password", "N:ns=1 expiring merge J:ns=", "ns=1", "default password"},
		{"a deletion after that", "N:ns=1 expiring merge merge merge J:ns=", "", ""},
		{"another node continues", "J:a=1 merge N:a=2 merge N:a=3 J:b=1 anew", "a=3 b=1", ""},
		{"the last copy", "N:a=1 merge merge J:a=2 J:ns=1 N:b=1 finish", "a=2 b=1 ns=1", ""},
		{"a config in the last copy", "N:a=1 merge merge J:a=2 N:a=3 finish", "a=3", "both sides"},
		{"a namespace in the last copy", "N:ns=1 merge J:ns=2 N:ns=3 finish", "ns=3", "both sides"},
	} {
		t.Run(c.name, func(t *testing.T) {
			distrosim.Run(t, func(t *distrosim.T) {
				address := t.Cluster(1, distrotest.Options{Timing: distrotest.Real})[0].Address
				local, java := newLocal(t), reconcile.Java{Client: t.Client().Node(address).API()}
				racing, client := make(chan string, 1), t.Client()
				client.HTTP = t.Intercept(func(r *http.Request) error {
					if r.Method == http.MethodPost && len(racing) > 0 {
						change(t, java, <-racing)
					}
					return nil
				})
				var discarded []string
				fresh := reconcile.Merger{Local: local, Java: client.Node(address).API(), Discarded: func(s string) { discarded = append(discarded, s) }}
				m := fresh
				for step := range strings.FieldsSeq(c.script + " merge merge") {
					time.Sleep(time.Second)
					var err error
					switch verb, assignment, _ := strings.Cut(step, ":"); verb {
					case "N":
						change(t, local, assignment)
					case "J":
						change(t, java, assignment)
					case "race":
						racing <- assignment
					case "start":
						m.Started = time.Now()
					case "secure":
						m.Secured = time.Now()
					case "expiring":
						m.Secured = time.Now().Add(2500 * time.Millisecond)
					case "anew":
						m = fresh
					case "merge":
						err = m.Merge(t.Context())
					case "finish":
						err = m.Finish(t.Context())
						if describe(t, java) != c.want {
							t.Errorf("Java would lead with %q, want %q", describe(t, java), c.want)
						}
					}
					if err != nil {
						t.Fatalf("%s: %v", step, err)
					}
				}
				if n, j := describe(t, local), describe(t, java); n != c.want || j != c.want {
					t.Errorf("Nactor has %q and Java %q, want %q", n, j, c.want)
				}
				if got := strings.Join(discarded, "; "); (got == "") != (c.discarded == "") || !strings.Contains(got, c.discarded) {
					t.Errorf("got the report %q, want %q", got, c.discarded)
				}
			})
		})
	}
}

// A listing has every config that lasts, although others are deleted between its pages.
func TestConfigsWhileJavaChanges(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		address := t.Cluster(1, distrotest.Options{Timing: distrotest.Real})[0].Address
		local, java := newLocal(t), reconcile.Java{Client: t.Client().Node(address).API()}
		for i := range 250 {
			change(t, java, fmt.Sprint("c", i, "=1"))
		}
		deleted, client := 0, t.Client()
		client.HTTP = t.Intercept(func(*http.Request) error {
			change(t, java, fmt.Sprint("c", deleted, "="))
			deleted++
			return nil
		})
		if _, err := reconcile.Configs(t.Context(), client.Node(address).API(), local); err != nil {
			t.Fatal(err)
		}
		copied := describe(t, local)
		for config := range strings.FieldsSeq(describe(t, java)) {
			if !strings.Contains(copied, config) {
				t.Errorf("the copy lacks %s", config)
			}
		}
	})
}
