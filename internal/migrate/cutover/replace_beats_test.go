package cutover

import (
	"fmt"
	"maps"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/naming"
)

func TestHeartbeatsBehindTheFence(t *testing.T) {
	short := naming.MetadataOf(map[string]string{naming.MetaBeatInterval: "1000", "preserved.heart.beat.timeout": "3000"})
	const own, otherNode, connected, unhealthy, ordinary = "1", "2", "3", "4", "5"
	instances := shortLived{}
	instances.update(&batch{Services: []service{{Key: naming.Key{Name: "s"}, Instances: []*naming.Instance{
		{Port: 1, Ephemeral: true, Healthy: true, Metadata: short},
		{Port: 2, Ephemeral: true, Healthy: true, Metadata: short},
		{Port: 3, Ephemeral: true, Healthy: true, Metadata: short},
		{Port: 4, Ephemeral: true, Metadata: short},
		{Port: 5, Ephemeral: true, Healthy: true},
	}}}})
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		got := map[string]int{own: 0, otherNode: 0, connected: 0, unhealthy: 0, ordinary: 0}
		java := simulate(t)
		java.cluster.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			mu.Lock()
			defer mu.Unlock()
			port := r.FormValue("port")
			got[port]++
			switch port {
			case otherNode:
				w.WriteHeader(http.StatusBadRequest)
			case own:
				if got[own] == 1 {
					w.WriteHeader(http.StatusInternalServerError)
				}
				fmt.Fprint(w, `{"code":10200}`)
			case connected:
				fmt.Fprint(w, `{"code":20404}`)
			}
			return true
		})
		stop := instances.keepAlive(t.Context(), java.api)
		time.Sleep(3500 * time.Millisecond)
		stop()
		if want := map[string]int{own: 4, otherNode: 1, connected: 1, unhealthy: 0, ordinary: 0}; !maps.Equal(got, want) {
			t.Errorf("got the heartbeats %v by port, want %v", got, want)
		}
	})
}
