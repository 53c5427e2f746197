package cutover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestJobsGoOnWhileAnyRequestSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs []*job
		for range restoreConcurrency {
			jobs = append(jobs, &job{name: "rejected", steps: [][]request{{func(context.Context) error { return errors.New("never") }}}})
		}
		const requests = 1000
		var done atomic.Int32
		large, failsFirst := &job{name: "large"}, true
		large.add(func(context.Context) error {
			if failsFirst {
				failsFirst = false
				return errors.New("service not found")
			}
			return nil
		})
		large.add(slices.Repeat([]request{func(ctx context.Context) error {
			time.Sleep(2 * time.Second)
			if ctx.Err() == nil {
				done.Add(1)
			}
			return ctx.Err()
		}}, requests)...)
		began := time.Now()
		err := completeJobs(t.Context(), append(jobs, large))
		if done.Load() != requests || err == nil || strings.Contains(err.Error(), "large") || !strings.Contains(err.Error(), "never") {
			t.Errorf("got %v after %d requests, want all of the large job", err, done.Load())
		}
		if took := time.Since(began); took > requests*time.Second/2 {
			t.Errorf("took %v, as if the requests were not concurrent", took)
		}
	})
}

func TestOnlyDifferencesAreWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const register = "POST /instance serviceName=G@@shop&clusterName=C&ephemeral=false&ip=127.0.0.1"
		// Port 3 had an override in Java, which starts without it. Port 4 is not loaded yet.
		java := simulate(t, register+"&port=1", register+"&port=2", register+"&port=3&weight=9")
		edited := online(2)
		edited.Weight = 5
		with := func(instances ...*naming.Instance) contents {
			return contents{services: map[naming.Key]naming.Saved{shop: {Instances: instances}}, switches: naming.DefaultSwitches()}
		}
		after := with(online(1), edited, online(3), online(4))
		must(t, giveBack(t.Context(), javaCluster{java.api, []*nacosclient.SyncAPI{java.api}}, with(online(1), online(2), online(3), online(4)), after))
		writes := slices.DeleteFunc(slices.Clone(java.requests), func(r string) bool { return strings.HasPrefix(r, "GET") })
		lists, err := java.api.NamespaceLists(t.Context(), shop.Namespace)
		must(t, errors.Join(err, expectation{listed: after.services[shop].Instances}.check(lists[shop])))
		if len(writes) != 3 {
			t.Errorf("got %v, want no write of port 1", writes)
		}
	})
}

func TestExpiringStepIsRepeatedOnlyAfterItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent string
		j := &job{}
		j.add(func(context.Context) error { sent += "a"; return nil })
		j.addExpiring(func(context.Context) error { sent += "b"; return nil })
		j.add(func(context.Context) error {
			if sent != "abb" {
				return errors.New("service not found")
			}
			return nil
		})
		if err := completeJobs(t.Context(), []*job{j}); err != nil {
			t.Errorf("after the requests %s: %v", sent, err)
		}
	})
}
