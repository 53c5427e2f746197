//go:build ci || full

package conformance

import (
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"nactor/persistence/database/databasetest"
	"nactor/test/harness/clienttest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// hasConfigs reports whether a client's runner has operations on configs.
func hasConfigs(s sdk) bool { return s.Language != "rust" }

const specialContent = "größe: 服务 🚀\r\nline: \"two\" % + &\n"

// Clients publish, read, listen to and remove configs, in the default and in a custom namespace.
func TestConfigs(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	useConfigs(t, at)
}

// The same works when the configs are stored in a database.
func TestConfigsInADatabase(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	d := databasetest.Start(t, databasetest.MySQL).Create(t, "nacos")
	useConfigs(t, addrs{proctest.Start(t, t.TempDir(), d.ServerArgs()...).Addr})
}

func useConfigs(t *testing.T, at addrs) {
	t.Run("sdk", func(t *testing.T) {
		eachOf(t, hasConfigs, func(t *testing.T, s sdk) {
			for _, namespace := range []string{"", "dev"} {
				publisher, listener := s.Start(t, at, namespace), s.Start(t, at, namespace)
				id := "config-" + s.Name
				publisher.PublishConfig(id, specialContent)
				listener.AwaitConfig(id, specialContent)
				listener.ListenConfig(id, publisher)
				publisher.Must(clienttest.Config("publishConfig", id, "last"))
				listener.MustReceive("last", 20*time.Second) // shorter than a long poll, so the server must have notified it
				publisher.Must(clienttest.Config("removeConfig", id, ""))
				publisher.AwaitConfig(id, "")
			}
		})
	})
}

// Listeners that know all nodes of a cluster are notified of changes while one node is down, and
// after it restarts.
func TestClusterConfigs(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	w := watchCluster(t, "configs", "--set", "nactor.upgrade.check-interval=500")
	w.awaitMetrics("upgraded = true")
	for _, s := range clienttest.SDKs() {
		if !hasConfigs(s) {
			continue
		}
		w.Run(s.Name, func(t2 *testing.T) {
			_, err := s.Prepare()
			proctest.Require(t2, err)
			c := s.Start(w.T, w.at, "") // runs until the whole test ends
			c.PublishConfig("config-"+s.Name, "first")
			c.ListenConfig("config-"+s.Name, c)
			w.clients[s.Name] = c
		})
	}
	if len(w.clients) == 0 {
		t.Fatal("there are no clients")
	}
	victim := w.nodes[1]
	round := func(content string) {
		t.Helper()
		for name, c := range w.clients {
			c.PublishConfig("config-"+name, content)
		}
		for _, c := range w.clients {
			c.MustReceive(content, proctest.Timeout) // some fail over only after their long poll times out
		}
	}
	victim.Kill()
	round("while a node is dead")
	*victim = *victim.Restart()
	round("when it is back")
}

// A Java client is redirected when its only node stops, and so reconnects twice. It keeps all
// its listeners, although one of them is still applying a change from the first connection.
func TestListenersSurviveARestart(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	eachOf(t, func(s sdk) bool { return s.Language == "java" && s.GRPC }, func(t *testing.T, s sdk) {
		nodes := proctest.StartCluster(t, 3)
		listener, publisher := s.Start(t, addrs{nodes[0].Addr}, ""), s.Start(t, addrs{nodes[1].Addr}, "")
		listener.ListenConfig("during", publisher)
		listener.ListenConfig("after", publisher)
		nodes[0].Stop(proctest.Timeout)
		publisher.PublishConfig("during", "slow") // the runner's listener takes 2 s for this content
		nodes[0].Restart()
		listener.MustReceive("slow", proctest.Timeout)
		publisher.PublishConfig("after", "last")
		listener.MustReceive("last", 20*time.Second) // long before the client's next full sync
	})
}

// An application that sets its tag as a connection label reads and listens to that gray release.
func TestGrayTagOfLabel(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	hasLabels := func(s sdk) bool {
		return slices.Contains([]string{"go-2.3.2", "python-3.2.0", "java-2.5.1", "java-3.1.1"}, s.Name)
	}
	eachOf(t, hasLabels, func(t *testing.T, s sdk) {
		id := "gray-" + s.Name
		send := func(method, params string) {
			path := "/nacos/v1/cs/configs?group=" + group + "&dataId=" + id + "&" + params
			if err := proctest.OK(proctest.Send(at[0], "", method, path, "")); err != nil {
				t.Fatal(err)
			}
		}
		send(http.MethodPost, "content=common")
		send(http.MethodPost, "content=blue&tag=blue")
		c := s.Under([]string{"env", "nacos_app_conn_labels=Vipserver-Tag=blue"}).Start(t, at, "")
		c.AwaitConfig(id, "blue")
		c.Must(clienttest.Config("listenConfig", id, ""))
		round := 0
		proctest.Eventually(t, proctest.Timeout, "the listener gets the gray release", func() bool {
			round++ // some SDKs start listening after a delay
			content := "blue" + strconv.Itoa(round)
			send(http.MethodPost, "tag=blue&content="+content)
			return c.Receives(content, 3*time.Second)
		})
		send(http.MethodDelete, "tag=blue")
		c.MustReceive("common", proctest.Timeout)
	})
}
