package conformance

import (
	"testing"
	"time"

	"nactor/persistence/database/databasetest"
	"nactor/test/clienttest"
	"nactor/test/proctest"
)

// hasConfigs reports whether a client's runner has operations on configs.
func hasConfigs(s sdk) bool { return s.Language != "rust" }

const largeText = "größe: 服务 🚀\r\nline: \"two\" % + &\n"

// Clients publish, read, listen to and remove configurations, in a namespace and outside.
func TestConfigs(t *testing.T) {
	t.Parallel()
	at, _ := server(t)
	useConfigs(t, at)
}

// They notice no difference when the configurations are in a database.
func TestConfigsInADatabase(t *testing.T) {
	proctest.Long(t)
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
				publisher.PublishConfig(id, largeText)
				listener.AwaitConfig(id, largeText)
				listener.ListenConfig(id, publisher)
				publisher.Must(clienttest.Config("publishConfig", id, "last"))
				listener.MustReceive("last", 20*time.Second) // less than a long poll, after which a client finds a change by itself
				publisher.Must(clienttest.Config("removeConfig", id, ""))
				publisher.AwaitConfig(id, "")
			}
		})
	})
}

// Listeners that know all nodes of a cluster are notified of what is published while one of them is killed,
// and after it is back.
func TestClusterConfigs(t *testing.T) {
	proctest.Long(t)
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
			c := s.Start(w.T, w.at, "") // until the end of the whole test
			c.PublishConfig("config-"+s.Name, "first")
			c.ListenConfig("config-"+s.Name, c)
			w.clients[s.Name] = c
		})
	}
	if len(w.clients) == 0 {
		t.Fatal("there are no clients")
	}
	victim := w.nodes[1]
	round := func(text string) {
		t.Helper()
		for name, c := range w.clients {
			c.PublishConfig("config-"+name, text)
		}
		for _, c := range w.clients {
			c.MustReceive(text, proctest.Timeout) // some wait for the end of a long poll before they turn to another node
		}
	}
	victim.Kill()
	round("while a node is dead")
	*victim = *victim.Restart()
	round("when it is back")
}
