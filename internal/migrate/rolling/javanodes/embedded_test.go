package javanodes

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/mixed"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// A node without accounts gets them only after the configs, and leads only once it has loaded them.
func TestLockedNodeGetsAccountsLast(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(1, distrotest.Options{Timing: distrotest.Real})[0]
		store, err := center.New(center.Config{Store: &configstest.Memory{}})
		if err != nil {
			t.Fatal(err)
		}
		local := &reconcile.Local{Server: &server.Server{Settings: namingtest.NewOracle(namingtest.V1).Settings(), Configs: store}}
		if err := local.Put(t.Context(), &backup.Object{Config: &backup.Config{Group: "G", DataID: "a", Content: "1"}}, false); err != nil {
			t.Fatal(err)
		}
		fb := NewFailback(FailbackConfig{
			State: &mixed.State{}, Logger: slog.New(slog.DiscardHandler), Client: t.Client(), Embedded: local, SharesAccounts: true,
		})
		err = fb.withEmbedded(t.Context(), java.Address, func(e *embeddedFill) error {
			e.accounts.From = noAccounts{}
			return fb.merge(t.Context(), e)
		})
		if len(java.Raft.Configs()) != 1 || len(java.Statements()) > 0 {
			t.Fatalf("got the configs %v and the accounts %v, want only the former: %v", java.Raft.Configs(), java.Statements(), err)
		}
		f := &filler{fb: fb, java: &Cluster{Client: fb.Client, Nodes: []string{java.Address}}}
		if err := f.copyEmbedded(t.Context()); err != nil || len(java.Statements()) == 0 {
			t.Fatalf("the failback has not copied the accounts: %v", err)
		}
		if start := time.Now(); f.awaitAccounts(t.Context()) != nil || time.Since(start) < 15*time.Second {
			t.Errorf("waited %v, want Java's reload interval", time.Since(start))
		}
	})
}

// A node that had the default password accepts it until it reloads its accounts.
func TestCachedPasswordIsNotTrusted(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		java := t.Cluster(1, distrotest.Options{Timing: distrotest.Real})[0]
		store, err := center.New(center.Config{Store: &configstest.Memory{}})
		if err != nil {
			t.Fatal(err)
		}
		local := &reconcile.Local{Server: &server.Server{Settings: namingtest.NewOracle(namingtest.V1).Settings(), Configs: store}}
		fb := NewFailback(FailbackConfig{
			State: &mixed.State{}, Logger: slog.New(slog.DiscardHandler), Client: t.Client(), Embedded: local, SharesAccounts: true,
		})
		postAndMerge := func(target string) {
			time.Sleep(time.Second)
			if err := proctest.OK(t.Send(java.Address, "POST", "/nacos/v1/"+target)); err != nil {
				t.Fatal(err)
			}
			if err := fb.withEmbedded(t.Context(), java.Address, func(e *embeddedFill) error {
				e.accounts.From = noAccounts{}
				return fb.merge(t.Context(), e)
			}); err != nil {
				t.Fatal(err)
			}
		}
		postAndMerge("auth/users?username=nacos&password=nacos")
		time.Sleep(13 * time.Second)
		postAndMerge("cs/configs?group=G&dataId=early&content=1")
		f := &filler{fb: fb, java: &Cluster{Client: fb.Client, Nodes: []string{java.Address}}}
		if err := f.awaitAccounts(t.Context()); err != nil {
			t.Fatal(err)
		}
		postAndMerge("cs/configs?group=G&dataId=late&content=1")
		if names := store.Names(); len(names) != 1 || names[0].DataID != "late" || len(java.Raft.Configs()) != 1 {
			t.Errorf("Nactor has %v and Java %v, want only late", names, java.Raft.Configs())
		}
		if named := strings.Join(fb.discarded.all(), "; "); !strings.Contains(named, "early") {
			t.Errorf("got the report %q, want it to name early", named)
		}
	})
}
