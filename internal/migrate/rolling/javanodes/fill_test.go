package javanodes

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/naming/namingtest"
	"nactor/test/harness/distrosim"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/proctest"
)

// While writes are held, only the changes are copied, and nothing else is read.
func TestFreezeCoversOnlyChanges(t *testing.T) {
	t.Parallel()
	distrosim.Run(t, func(t *distrosim.T) {
		var sentBytes, requests atomic.Int64
		java := t.Cluster(1, distrotest.Options{Timing: distrotest.NoExpiry})[0]
		proctest.Eventually(t, time.Minute, "the Java node is ready", java.PersistentReady)
		registry := namingtest.NewOracle(namingtest.V1)
		fb := NewFailback(FailbackConfig{
			Client: t.Client(), Reader: registry, Switches: naming.DefaultSwitches,
			CheckFailback: func() error { return nil }, SyncStore: func(context.Context) error { return nil },
		})
		node := fb.Client.Node(java.Address)
		if err := node.Pause(t.Context(), distro.RejectInstances); err != nil {
			t.Fatal(err)
		}
		key := func(service string) naming.Key {
			return naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: service}
		}
		register := func(service string, port int, ephemeral bool) {
			in := &naming.Instance{IP: "127.0.0.9", Port: port, Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral}
			if _, err := registry.Do(t.Context(), key(service), naming.Register{Instance: in}); err != nil {
				t.Fatal(err)
			}
		}
		countOnJava := func(service string) int {
			counts, err := node.Counts(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return counts[key(service)]
		}
		fb.Client.HTTP = &http.Client{Transport: distrosim.RoundTripFunc(func(r *http.Request) (*http.Response, error) {
			sendsLists := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/datum")
			if sendsLists && sentBytes.Add(r.ContentLength) == r.ContentLength { // the first lists get lost
				return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
			}
			return t.Transport.RoundTrip(r)
		})}
		for i := range 200 {
			register(fmt.Sprint("s", i), 80, i%2 == 0)
		}
		f := &filler{fb: fb, java: &Cluster{Client: fb.Client, Nodes: []string{java.Address}}}
		for _, step := range []func(context.Context) error{f.copyAll, f.catchUp} {
			if err := step(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if countOnJava("s2") != 1 {
			t.Error("the lost lists were not sent again")
		}
		register("s0", 81, true)
		register("s1", 81, false)
		before := sentBytes.Load()
		err := f.copyLast(httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { requests.Add(1) }}))
		if bytes := sentBytes.Load() - before; err != nil || requests.Load() > 10 || bytes > 2000 {
			t.Errorf("two changes took %d requests, with %d bytes of lists: %v", requests.Load(), bytes, err)
		}
		if countOnJava("s0") != 2 || countOnJava("s1") != 2 {
			t.Error("the Java node lacks a change")
		}
		if err := proctest.OK(t.Send(java.Address, http.MethodPut, "/nacos/v1/ns/instance/beat?serviceName=s0&ip=127.0.0.9&port=80")); err != nil {
			t.Errorf("heartbeats would wait when the lead changes: %v", err)
		}
	})
}
