//go:build ci || full

package conformance

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func hasFuzzyWatch(s sdk) bool { return strings.HasPrefix(s.Name, "java-3.") }

// setName creates (POST) or removes (DELETE) a config and a service of the same name.
func setName(t *testing.T, addr, method, name string) {
	t.Helper()
	for _, path := range []string{
		"/nacos/v1/cs/configs?content=x&group=" + group + "&dataId=",
		"/nacos/v1/ns/instance?ephemeral=false&ip=127.0.0.1&port=1&serviceName=",
	} {
		proctest.Eventually(t, proctest.Timeout, method+" "+path+name, func() error {
			return proctest.OK(proctest.Send(addr, "", method, path+name, ""))
		})
	}
}

// awaitNames waits until the client has reported the change for the config and the service.
func awaitNames(t *testing.T, c *client, change, name string) {
	t.Helper()
	want := []string{change + "_CONFIG " + name, change + "_SERVICE " + name}
	for timeout := time.After(proctest.Timeout); len(want) > 0; {
		select {
		case p := <-c.Pushes:
			want = slices.DeleteFunc(want, func(s string) bool { return s == p.Content })
		case <-timeout:
			t.Fatalf("not reported: %q", want)
		}
	}
}

// watchNames starts a watcher on one server, and checks that it sees changes made on another.
func watchNames(t *testing.T, s sdk, watchAt, changeAt string) *client {
	t.Helper()
	setName(t, changeAt, http.MethodPost, "watched.old")
	c := s.Start(t, addrs{watchAt}, "")
	c.Must(args{Op: "watchServices", Service: "watched.*", Group: group})
	c.Must(args{Op: "watchConfigs", Service: "watched.*", Group: group})
	awaitNames(t, c, "ADD", "watched.old")
	setName(t, changeAt, http.MethodPost, "watched.new")
	awaitNames(t, c, "ADD", "watched.new")
	setName(t, changeAt, http.MethodDelete, "watched.new")
	awaitNames(t, c, "DELETE", "watched.new")
	return c
}

// A fuzzy watch reports names that another node changes, also while the watcher is disconnected.
func TestClusterFuzzyWatch(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	eachOf(t, hasFuzzyWatch, func(t *testing.T, s sdk) {
		w := watchCluster(t, "fuzzy", "--set", "nactor.upgrade.check-interval=500")
		w.awaitMetrics("upgraded = true")
		c := watchNames(t, s, w.at[0], w.at[1])
		w.nodes[0].Kill()
		setName(t, w.at[1], http.MethodDelete, "watched.old")
		*w.nodes[0] = *w.nodes[0].Restart()
		awaitNames(t, c, "DELETE", "watched.old")
	})
}

func TestFuzzyWatch(t *testing.T) {
	t.Parallel()
	eachOf(t, hasFuzzyWatch, func(t *testing.T, s sdk) {
		at, _ := server(t)
		watchNames(t, s, at[0], at[0])
	})
}
