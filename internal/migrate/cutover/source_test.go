package cutover

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

func TestSourceMustNotLackInstancesForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listsAfter := func(delay time.Duration) lister {
			at := time.Now().Add(delay)
			return func(context.Context) (nacosclient.Lists, error) {
				if time.Now().Before(at) {
					return nil, nil
				}
				return nacosclient.Lists{{Name: "orders"}: {Instances: []*naming.Instance{{IP: "127.0.0.1"}}}}, nil
			}
		}
		if err := awaitSubset(t.Context(), listsAfter(0), listsAfter(3*time.Second), nil); err != nil {
			t.Errorf("an instance in transit: %v", err)
		}
		if awaitSubset(t.Context(), listsAfter(0), listsAfter(time.Hour), nil) == nil {
			t.Error("a missing instance was accepted")
		}
	})
}

// copyOf copies a simulated Java. behindFence runs when the fence is raised.
func copyOf(t *testing.T, java *simulated, settingsChanged func() time.Time, behindFence func()) (last *batch, services map[string]service, err error) {
	s := source{
		java: java.api, others: map[settings.Peer]*nacosclient.SyncAPI{{}: java.api}, fenced: true, switches: java.api.Switches,
		registered: func(context.Context, []service) copies.Registered { return nil }, settingsChanged: settingsChanged,
	}
	var first *batch
	err = s.copy(t.Context(), plan{}, func(_ context.Context, b *batch) error {
		if b.Number == 0 {
			first, services = b, map[string]service{}
		}
		for _, s := range b.Services {
			services[s.Key.Name] = s
		}
		if b.Fence == raiseFence {
			behindFence()
		}
		last = new(*b)
		last.Switches = first.Switches
		return nil
	})
	return last, services, err
}

func TestLastBatchHasWhatJavaListsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		java := simulate(t, "POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=1", "POST /instance serviceName=leaves&ip=127.0.0.1&port=3")
		var changed time.Time
		last, services, err := copyOf(t, java, func() time.Time { return changed }, func() {
			changed = time.Now()
			java.send("PUT /service serviceName=db&protectThreshold=0.5")
			time.AfterFunc(2200*time.Millisecond, func() { java.send("DELETE /instance serviceName=leaves&ip=127.0.0.1&port=3") })
			time.AfterFunc(3200*time.Millisecond, func() { java.send("PUT /operator/switches entry=check&value=false") })
		})
		if err != nil || last.Fence != checkFence {
			t.Fatalf("got %v, and the last batch %+v", err, last)
		}
		if meta := services["db"].Meta; meta == nil || meta.ProtectThreshold != 0.5 || len(last.Switches) != 1 {
			t.Errorf("got the settings %v and the switches %v, want the changed ones", meta, last.Switches)
		}
		if got := services["leaves"].Instances; len(got) != 0 {
			t.Errorf("got %v, which has deregistered", got)
		}
	})
}

// Java acknowledges a write just before the fence, stalls, and lists the write half a second after it has resumed.
func TestLastBatchHasTheWriteOfAStalledJava(t *testing.T) {
	for stall := time.Duration(0); stall <= 3*time.Second; stall += 250 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			java := simulate(t, "POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=1")
			_, services, err := copyOf(t, java, func() time.Time { return time.Time{} }, func() {
				resumes := time.Now().Add(stall)
				java.latency = func(*http.Request) time.Duration { return time.Until(resumes) }
				time.AfterFunc(stall+600*time.Millisecond, func() { java.send("POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=2") })
			})
			if got := services["db"].Instances; err != nil || len(got) != 2 {
				t.Errorf("after a stall of %v: got %v and %v, want both instances", stall, got, err)
			}
		})
	}
}

func TestCopyThatDoesNotFitBehindTheFence(t *testing.T) {
	for name, slowFromStart := range map[string]bool{"it is not fenced": true, "it is called off": false} {
		synctest.Test(t, func(t *testing.T) {
			java := simulate(t, "POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=1")
			slow := func() { java.latency = func(*http.Request) time.Duration { return time.Second } }
			if slowFromStart {
				slow()
			}
			wasFenced := false
			_, _, err := copyOf(t, java, time.Now, func() { wasFenced = true; slow() })
			if !errors.Is(err, errFenceExpired) || wasFenced == slowFromStart {
				t.Errorf("%s: got %v, and fenced is %t", name, err, wasFenced)
			}
		})
	}
}

func TestUnchangedServicesAreReadOnce(t *testing.T) {
	home := t.TempDir()
	log := filepath.Join(raftGroupDir(home, serviceSettingsGroup), "log")
	must(t, errors.Join(os.MkdirAll(log, 0o755), os.WriteFile(filepath.Join(log, "000004.log"), nil, 0o644), os.WriteFile(filepath.Join(log, "LOG"), nil, 0o644)))
	must(t, os.Chtimes(filepath.Join(log, "000004.log"), time.Time{}, time.Unix(1, 0)))
	for home, wantOnce := range map[string]bool{home: true, t.TempDir(): false} {
		synctest.Test(t, func(t *testing.T) {
			java := simulate(t, "POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=1")
			_, _, err := copyOf(t, java, func() time.Time { return settingsChanged(home) }, func() {})
			reads := slices.DeleteFunc(java.requests, func(r string) bool { return r != "GET /nacos/v1/ns/catalog/service" })
			if err != nil || (len(reads) == 1) != wantOnce {
				t.Errorf("got %v after %d reads, want a single one: %t", err, len(reads), wantOnce)
			}
		})
	}
}
