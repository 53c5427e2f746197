package rolling

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/observer"
	"nactor/internal/settings"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
)

// A store is archived only if Java has run since it was written, and other members have its data.
func TestArchiveStaleStore(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		addresses := t.Addresses(3)
		self, serving, down := addresses[0], addresses[1], addresses[2]
		t.Start(serving, []string{serving}, distrotest.Options{})
		leaderless := t.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			data := "[]"
			if strings.HasSuffix(r.URL.Path, observer.StorePath) {
				data = `{"store":"made"}`
			}
			fmt.Fprintf(w, `{"code":200,"data":%s}`, data)
		}))
		home := t.TempDir()
		log := filepath.Join(home, "data/protocol/raft", distro.PersistentGroup, "log")
		if err := os.MkdirAll(log, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(log, "CURRENT"), nil, 0o644); err != nil {
			t.Fatal(err)
		}
		javaRan := distro.LastRan(home) // files have real times
		if javaRan.IsZero() {
			t.Fatal("Java's run in the home is not detected")
		}
		host, port, _ := net.SplitHostPort(self)
		for _, tt := range []struct {
			other      string
			written    time.Duration // relative to Java's last run
			hadConfigs bool
			archived   bool
		}{
			{serving, -time.Hour, false, true},
			{serving, time.Hour, false, false},
			{down, -time.Hour, false, false},
			{serving + "," + leaderless, -time.Hour, false, false},
			{serving, -time.Hour, true, false},
		} {
			if tt.hadConfigs {
				if err := errors.Join(os.Mkdir(filepath.Join(home, "data/naming"), 0o755), distro.ExpectConfigs(home)); err != nil {
					t.Fatal(err)
				}
			}
			cfg, err := settings.Load(settings.Options{
				Home: home, Mode: "cluster", Storage: "embedded", Members: self + "," + tt.other, Environ: []string{},
				Set: []string{"nacos.inetutils.ip-address=" + host, "server.port=" + port},
			})
			if err != nil {
				t.Fatal(err)
			}
			archived := false
			env := &machine.Env{
				StoreWritten: func(string) (time.Time, bool) { return javaRan.Add(tt.written), true },
				ArchiveData:  func(string) (string, error) { archived = true; return "", nil },
			}
			if err := ArchiveStaleStore(t.Context(), cfg, env, func(string) {}); err != nil || archived != tt.archived {
				t.Errorf("%+v: archived is %t, %v", tt, archived, err)
			}
		}
	})
}
