package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"nactor/cluster/raftpeers"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/raftlog"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The only member of a cluster keeps its data with --replace-node. Once it has been replaced, it does
// not serve an empty store.
func TestReplaceTheOnlyMember(t *testing.T) {
	tier.CI(t)
	port := strconv.Itoa(proctest.FreePort(t))
	cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: "cluster", Storage: "embedded", Environ: []string{}, Set: []string{
		"server.address=127.0.0.1", "nacos.inetutils.ip-address=127.0.0.1", "server.port=" + port, "nacos.member.list=127.0.0.1:" + port,
	}})
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Config: cfg, Logs: logging.Discard()}
	serve := func(replace bool) (id string) {
		t.Helper()
		o.Replace = nil
		if replace {
			o.Replace = &raftpeers.Replacement{}
		}
		n, err := Start(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(cfg.DataDir(), "replace-node.used")); (err == nil) != replace {
			t.Errorf("with replace=%t: %v", replace, err)
		}
		id = n.directory.ID
		if err := n.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		return id
	}
	if first := serve(true); serve(false) != first || serve(true) != first {
		t.Error("a healthy member got a new ID")
	}

	// A replacement is interrupted after its first file.
	if err := os.Remove(filepath.Join(cfg.DataDir(), raftlog.File)); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), o); !Replaceable(err, false) {
		t.Fatalf("not replaceable: %v", err)
	}
	if _, err := quorum.ReplaceNode(cfg.DataDir()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second) // several times what a bootstrap takes
	defer cancel()
	if _, err := Start(ctx, o); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("it did not wait for a cluster: %v", err)
	}
	serve(false)
}
