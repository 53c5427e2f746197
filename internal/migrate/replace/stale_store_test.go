package replace

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/distrotest"
	"nactor/internal/settings"
)

// A store is archived only if Java has run since it was written, and another member serves.
func TestArchiveStaleStore(t *testing.T) {
	addresses := distrotest.Addresses(t, 3)
	self, serving, down := addresses[0], addresses[1], addresses[2]
	distrotest.Start(t, serving, []string{serving}, distrotest.Options{})
	home := t.TempDir()
	log := filepath.Join(home, "data/protocol/raft", distro.PersistentGroup, "log")
	if err := os.MkdirAll(log, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(log, "CURRENT"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	host, port, _ := net.SplitHostPort(self)
	for _, tt := range []struct {
		other    string
		written  time.Duration // relative to Java's last run
		archived bool
	}{
		{serving, -time.Hour, true},
		{serving, time.Hour, false},
		{down, -time.Hour, false},
	} {
		cfg, err := settings.Load(settings.Options{
			Home: home, Mode: "cluster", Storage: "embedded", Members: self + "," + tt.other, Environ: []string{},
			Set: []string{"nacos.inetutils.ip-address=" + host, "server.port=" + port},
		})
		if err != nil {
			t.Fatal(err)
		}
		archived := false
		env := &Env{
			StoreWritten: func(string) (time.Time, bool) { return time.Now().Add(tt.written), true },
			ArchiveData:  func(string) (string, error) { archived = true; return "", nil },
		}
		if err := ArchiveStaleStore(t.Context(), cfg, env, func(string) {}); err != nil || archived != tt.archived {
			t.Errorf("%+v: archived is %t, %v", tt, archived, err)
		}
	}
}
