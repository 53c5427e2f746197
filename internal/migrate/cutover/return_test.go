package cutover

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

var shop = naming.Key{Namespace: "public", Group: "G", Name: "shop"}

func online(port int) *naming.Instance {
	return &naming.Instance{IP: "127.0.0.1", Port: port, Cluster: "C", Weight: 1, Enabled: true, Healthy: true}
}

func TestOfflineInstanceIsNeverWrittenAsOnline(t *testing.T) {
	var writes atomic.Int32
	java := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writes.Add(1)
		if r.FormValue("enabled") != "false" {
			t.Errorf("%s brings port %s online", r.Method, r.FormValue("port"))
		}
		fmt.Fprint(w, "ok")
	}))
	defer java.Close()
	byItself := online(2)
	byItself.Enabled = false
	after := contents{services: map[naming.Key]naming.Saved{shop: {
		Instances: []*naming.Instance{online(1), byItself},
		Overrides: map[naming.Addr]*naming.Override{online(1).Addr(): {}, byItself.Addr(): {Enabled: true, InheritsEnabled: true}},
	}}}
	after.switches = naming.DefaultSwitches()
	after.resolveOverrides()
	api := nacosclient.New(java.URL, nacosclient.Options{}).SyncAPI("2.2.3")
	if err := giveBack(t.Context(), javaCluster{SyncAPI: api}, contents{switches: after.switches}, after); err != nil || writes.Load() != 4 {
		t.Errorf("got %v after %d writes, want a registration and an override for each instance", err, writes.Load())
	}
}

func TestHealthyInstancesAreCopiedWithTheirOverrides(t *testing.T) {
	unhealthy := online(3)
	unhealthy.Healthy = false
	want, copies := expect(contents{}, contents{
		services:  map[naming.Key]naming.Saved{shop: {Overrides: map[naming.Addr]*naming.Override{online(1).Addr(): {Enabled: true, Weight: 5}, online(2).Addr(): {}}}},
		ephemeral: map[naming.Key][]*naming.Instance{shop: {online(1), online(2), unhealthy}},
	})
	if got := copies[shop]; len(got) != 2 || got[0].Weight != 5 || got[1].Enabled {
		t.Errorf("got the copies %v, want port 1 with its weight, and port 2 as offline", got)
	}
	if got := withoutOffline(copies)[shop]; len(got) != 1 || want[shop].check(nacosclient.List{Instances: got}) != nil {
		t.Errorf("without batches, got the copies %v, want only port 1, and that to be complete", got)
	}
	if want[shop].check(nacosclient.List{Instances: []*naming.Instance{online(1)}}) == nil {
		t.Error("a list without the override counts as complete")
	}
}

func TestAwaitsSnapshot(t *testing.T) {
	const failed, loaded = "[DISTRO-INIT] load snapshot Nacos:Naming:v2:ClientData from a failed.\n", "[DISTRO-INIT] load snapshot data success\n"
	file := filepath.Join(t.TempDir(), "log")
	for log, want := range map[string]bool{"": false, loaded + failed: true, failed + loaded + "other": false} {
		if err := os.WriteFile(file, []byte(log), 0o644); err != nil || awaitsSnapshot(file) != want {
			t.Errorf("%q: got %t (%v), want %t", log, !want, err, want)
		}
	}
}

func TestTokenKeyAdvice(t *testing.T) {
	now := time.Now()
	for _, tt := range []struct {
		hours           time.Duration
		javaHasNew      bool
		advice, refusal string
	}{
		{1, false, "Leave the old token key", ""},
		{1, true, "", "put the old key back"},
		{4, false, "", "put that key into"},
		{4, true, "Leave the new token key", ""},
		{6, false, "", "all applications"},
		{6, true, "", ""},
	} {
		advice, err := keyChoice{now.Add(-tt.hours * time.Hour), 5 * time.Hour, tt.javaHasNew}.advise(now)
		if !strings.HasPrefix(advice, tt.advice) || (err != nil) != (tt.refusal != "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%+v: got %q and %v", tt, advice, err)
		}
	}
}

func TestKeptDrainsAreNamed(t *testing.T) {
	after := contents{services: map[naming.Key]naming.Saved{shop: {
		Instances: []*naming.Instance{online(1)},
		Overrides: map[naming.Addr]*naming.Override{
			online(1).Addr(): {KeptUntil: 3}, online(2).Addr(): {KeptUntil: 3}, online(3).Addr(): {KeptUntil: 1}, online(4).Addr(): {},
		},
	}}}
	after.resolveOverrides()
	want := copies.AddressOf(shop, online(1)) + ", " + copies.AddressOf(shop, online(2))
	if got := someOf(after.keptDrains(time.UnixMilli(2))); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNamingLog(t *testing.T) {
	const removal = "2027-01-02 21:35:32,479 INFO Client remove for service " +
		"Service{namespace='public', group='G', name='shop', ephemeral=%t, revision=5}, %s\n\n"
	const unknown = "2027-01-02 21:35:33,001 WARN remove instance from non-exist client: 127.0.0.1:80#true\n\n"
	file := filepath.Join(t.TempDir(), "log")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text := fmt.Sprintf(removal, true, "1_10.0.0.9_1") // of an earlier Java
	write(text)
	log := javahome.LogEnd(file)
	text += fmt.Sprintf(removal, false, "10.0.0.1:80#false") + fmt.Sprintf(removal, true, "2_"+ownSource.String()+"_2") +
		fmt.Sprintf(removal, true, "2_10.0.0.1_23456")
	write(text[:len(text)-4])
	if got := readDeregistrations(&log); got != nil {
		t.Errorf("got %v, want none before a client's line is complete", got)
	}
	write(text)
	if got, want := readDeregistrations(&log), []copies.Deregistration{{Client: "2_10.0.0.1_23456", Service: shop}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	write(unknown + unknown)
	if got := readDeregistrations(&log); len(got) != 2 || got[0] == got[1] || got[0].Client != "127.0.0.1:80#true" {
		t.Errorf("after a rotation, got %v, want two requests of one client", got)
	}
}
