package node

import (
	"errors"
	"net"
	"strconv"
	"strings"
	"testing"

	"nactor/cluster/guard"
	"nactor/internal/settings"
	"nactor/persistence/standalone"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// fakePeer listens on the cluster ports of a Nactor node, except for the one named by closed.
func fakePeer(t *testing.T, key, closed string) (address string) {
	t.Helper()
	k, err := guard.ParseKey(key)
	if err != nil {
		t.Fatal(err)
	}
	port := proctest.FreePort(t)
	at := func(offset int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port+offset)) }
	raft, err := guard.Listen(at(-1000), k, guard.Filter{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raft.Close() })
	for name, offset := range map[string]int{"actors": 1001, "gossip": 1002} {
		if name == closed {
			continue
		}
		l, err := net.Listen("tcp", at(offset))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
	}
	return at(0)
}

// Check detects that a replacement node could not join, before the old node is stopped.
func TestCheck(t *testing.T) {
	tier.CI(t)
	const key = "0123456789-the-same-key"
	cfg := &settings.Config{Mode: settings.Cluster, Storage: settings.Embedded, IP: "127.0.0.1", Port: 8848, ClusterKey: key,
		Peers: []settings.Peer{{Host: "127.0.0.1", Port: 8848}}}
	if err := Check(t.Context(), cfg, []string{fakePeer(t, key, "")}); err != nil {
		t.Error(err)
	}
	if err := Check(t.Context(), cfg, []string{fakePeer(t, "0123456789-another-key", "")}); !errors.Is(err, guard.ErrKeyMismatch) {
		t.Errorf("another key: %v", err)
	}
	for _, closed := range []string{"actors", "gossip"} {
		if err := Check(t.Context(), cfg, []string{fakePeer(t, key, closed)}); err == nil || !strings.Contains(err.Error(), "has to be open") {
			t.Errorf("the port of %s is closed: %v", closed, err)
		}
	}
	cfg.Storage = settings.External
	cfg.Database = settings.Database{Platform: settings.MySQL, Servers: []string{"nacos:secret@tcp(127.0.0.1:1)/nacos"}}
	if err := Check(t.Context(), cfg, nil); err == nil || !strings.Contains(err.Error(), "the database cannot be used") || strings.Contains(err.Error(), "secret") {
		t.Errorf("no database: %v", err)
	}
}

// A full disk, or the store of a standalone trial in the same home, would stop a replacement node.
func TestCheckDataDir(t *testing.T) {
	cfg := &settings.Config{Home: t.TempDir(), StoreMinFree: 1 << 62}
	if err := CheckDataDir(cfg); err == nil {
		t.Error("no error without enough space")
	}
	cfg.StoreMinFree = 1
	if err := CheckDataDir(cfg); err != nil {
		t.Error(err)
	}
	store, err := standalone.Open(standalone.Options{Dir: cfg.DataDir()})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(store.Close(), CheckDataDir(cfg)); err == nil || !strings.Contains(err.Error(), "standalone") {
		t.Errorf("with a standalone store: %v", err)
	}
}
