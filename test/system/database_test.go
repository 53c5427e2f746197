//go:build ci || full

package system

import (
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/persistence/database/databasetest"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const configs, namespaces = "/nacos/v1/cs/configs", "/nacos/v1/console/namespaces"

func config(id, content string) url.Values {
	return url.Values{"dataId": {id}, "group": {"G"}, "content": {content}}
}

// read returns a config's content, or "" if it does not exist.
func (c *client) read(id string) string {
	c.t.Helper()
	code, body, err := c.do(http.MethodGet, configs, config(id, ""))
	if err != nil || code != 200 && code != 404 {
		c.t.Errorf("%s cannot be read: %d %s %v", id, code, body, err)
	}
	if code == 404 {
		return ""
	}
	return body
}

// awaitChange starts a long poll as 1.x clients do, and delivers its response or error.
func (c *client) awaitChange(id, md5 string) <-chan string {
	out := make(chan string, 1)
	go func() {
		probe := url.Values{"Listening-Configs": {id + "\x02G\x02" + md5 + "\x01"}}
		req, err := http.NewRequest(http.MethodPost, "http://"+c.addr+configs+"/listener", strings.NewReader(probe.Encode()))
		if err != nil {
			panic(err)
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Long-Pulling-Timeout", "30000")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			out <- err.Error()
			return
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body) // a read error fails the caller's comparison
		out <- string(body)
	}()
	return out
}

// A standalone server works with each kind of database and reports it as Nacos does.
func TestDatabaseStandalone(t *testing.T) {
	t.Parallel()
	for _, platform := range []string{databasetest.MySQL, databasetest.PostgreSQL} {
		t.Run(platform, func(t *testing.T) {
			d := databasetest.Start(t, platform).Create(t, "nacos")
			s := proctest.Start(t, t.TempDir(), d.ServerArgs()...)
			c := newClient(t, s.Addr)
			c.must(http.MethodPost, configs, config("a", "one"))
			c.must(http.MethodPost, namespaces, url.Values{"customNamespaceId": {"dev"}, "namespaceName": {"Development"}})
			awaitStarted(t, s, "external")
			if strings.Contains(s.Output()+s.Log("nacos.log"), d.Password) {
				t.Error("the database password was logged")
			}
			checkHistoryMoves(t, s)
			s.Stop(proctest.Timeout)

			// A server with an empty home finds everything in the database.
			c = newClient(t, proctest.Start(t, t.TempDir(), d.ServerArgs()...).Addr)
			if got, list := c.read("a"), c.must(http.MethodGet, namespaces, nil); got != "one" || !strings.Contains(list, "Development") {
				t.Errorf("another server reads %q and %s", got, list)
			}
		})
	}
}

func TestUnreadyWithoutAccounts(t *testing.T) {
	t.Parallel()
	d := databasetest.Start(t, databasetest.MySQL).Create(t, "nacos")
	d.Exec(t, "CREATE TABLE permissions (role text, resources text, action text)")
	s := proctest.Launch(t, t.TempDir(), append(d.ServerArgs(),
		"--set", "nacos.core.auth.enabled=true", "--set", "nactor.auth.admin-password=An-example-1234",
		"--set", "nacos.core.auth.plugin.nacos.token.secret.key=q3Zr8Kx1Vb7mT0sLw5YhNc2EaJ9uPf4GdXi6oRtB1kM=")...)
	const want = "permissions has no column resource"
	proctest.Eventually(t, proctest.Timeout, "it names the column", func() bool { return strings.Contains(s.Output(), want) })
	c := newClient(t, s.Addr)
	if code, body, err := c.do(http.MethodGet, "/nacos/v1/console/health/readiness", nil); code < 500 {
		t.Errorf("its readiness: %d %s %v", code, body, err)
	}
	d.Exec(t, "ALTER TABLE permissions RENAME COLUMN resources TO resource")
	if err := s.Ready(proctest.Timeout); err != nil {
		t.Fatal(err)
	}
	c.must(http.MethodPost, "/nacos/v1/auth/login", url.Values{"username": {"nacos"}, "password": {"An-example-1234"}})
}

// Of three nodes that start at once, the one on another database stays unready.
func TestNodeOnAnotherDatabase(t *testing.T) {
	t.Parallel()
	server := databasetest.Start(t, databasetest.PostgreSQL)
	d, another := server.Create(t, "nacos"), server.Create(t, "another")
	specs := proctest.Cluster(t, 3)
	for i, d := range []databasetest.Database{d, d, another} {
		specs[i].Args = append(specs[i].Args, d.ServerArgs()...)
	}
	stray := specs[2].Launch(t)
	proctest.StartAll(t, specs[:2])
	newClient(t, specs[0].Addr).must(http.MethodPost, configs, config("a", "1"))
	proctest.Eventually(t, proctest.Timeout, "it says why it waits", func() bool { return strings.Contains(stray.Output(), "uses another database") })
	if code, body, err := newClient(t, specs[2].Addr).do(http.MethodGet, configs, config("a", "")); code != http.StatusServiceUnavailable {
		t.Errorf("the config on that node: %d %s %v", code, body, err)
	}
}

// A node notifies the others of what it publishes, and they notify their listeners. While the
// database is down, all nodes keep serving everything but config writes, even a node that starts
// during the outage.
func TestDatabaseCluster(t *testing.T) {
	t.Parallel()
	server := databasetest.Start(t, databasetest.MySQL)
	d := server.Create(t, "nacos")
	c := startTrio(t, d.ServerArgs()...)
	nodeA, nodeB := c.clients[0], c.clients[2]

	// Nodes also poll the history table. Hide the data ID there, so that only a notification can
	// deliver the change.
	d.Exec(t, "CREATE TRIGGER hide BEFORE INSERT ON his_config_info FOR EACH ROW SET NEW.data_id = 'hidden'")
	nodeA.must(http.MethodPost, configs, config("heard", "0"))
	c.awaitAll("the content", func(c *client) bool { return c.read("heard") == "0" })
	notified := nodeB.awaitChange("heard", fmt.Sprintf("%x", md5.Sum([]byte("0"))))
	proctest.Eventually(t, proctest.Timeout, "the listener is registered", func() bool {
		return strings.Contains(nodeB.must(http.MethodGet, configs+"/listener", config("heard", "")), "127.0.0.1")
	})
	nodeA.must(http.MethodPost, configs, config("heard", "1"))
	if got := <-notified; !strings.HasPrefix(got, "heard") {
		t.Errorf("the long poll ended with %q", got)
	}
	d.Exec(t, "DROP TRIGGER hide", "UPDATE config_info SET type = 'yaml'") // no poll compares the type
	nodeA.must(http.MethodPost, "/nacos/v1/cs/ops/localCache", nil)
	c.awaitAll("the change by SQL", func(c *client) bool {
		return strings.Contains(c.must(http.MethodGet, configs, url.Values{
			"search": {"accurate"}, "dataId": {"heard"}, "group": {"G"}, "pageNo": {"1"}, "pageSize": {"1"},
		}), `"type":"yaml"`)
	})
	nodeA.must(http.MethodPost, namespaces, url.Values{"customNamespaceId": {"dev"}, "namespaceName": {"Development"}})
	c.awaitAll("the namespace", func(c *client) bool { return strings.Contains(c.must(http.MethodGet, namespaces, nil), "Development") })

	outage := 30 * time.Second
	if !tier.IsFull {
		outage = 5 * time.Second
	}
	w := startWriters(t, nodeA, nodeB)
	w.await(10)
	server.Kill()
	proctest.Eventually(t, proctest.Timeout, "the health endpoint reports the outage", func() bool {
		return strings.Contains(nodeA.must(http.MethodGet, "/nacos/actuator/health", nil), `"db":{"status":"DOWN"}`)
	})
	code, body, err := nodeA.do(http.MethodPost, configs, config("refused", "x"))
	if err != nil || code != http.StatusServiceUnavailable || !strings.Contains(body, "database") {
		t.Errorf("a change without database: %d %s %v", code, body, err)
	}
	if text := nodeA.must(http.MethodGet, "/nacos/actuator/prometheus", nil); !strings.Contains(text, "\nnactor_database_up 0\n") {
		t.Error("the metric says that the database is up")
	}
	c.nodes[1].Stop(proctest.Timeout)
	c.nodes[1] = c.nodes[1].Restart()
	if got := c.clients[1].read("heard"); got != "1" {
		t.Errorf("a node that has started without database reads %q", got)
	}
	time.Sleep(outage) // service must continue throughout a long outage
	server.Restart()
	w.await(10)
	for id, last := range w.end() {
		c.awaitAll("the last acknowledged write of "+id, func(c *client) bool {
			n, err := strconv.Atoi(c.read(id))
			return err == nil && n >= last
		})
	}
}

// A Java node that shares the cluster and database is notified of changes, because it does not
// poll.
func TestDatabaseSharedWithJava(t *testing.T) {
	t.Parallel()
	a := startJavaCluster(t, 2)
	a.stopJava(1)
	a.specs[1].Args = append(a.specs[1].Args, databasetest.Start(t, databasetest.MySQL).Create(t, "nacos").ServerArgs()...)
	node := a.start(1)
	c := newClient(t, node.Addr)
	const main, gray = "dataId=a&group=G", "dataId=a&group=G&tag=blue"
	awaitNotified := func(what string, times int) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, "the Java node is notified of "+what, func() bool {
			return strings.Count(strings.Join(a.java[0].DataChanges(), " ")+" ", what+" ") == times
		})
	}
	c.must(http.MethodPost, configs, config("a", "one"))
	awaitNotified(main, 1)
	blue := config("a", "two")
	blue.Set("tag", "blue")
	c.must(http.MethodPost, configs, blue)
	awaitNotified(gray, 1)
	c.must(http.MethodDelete, configs, config("a", "")) // also deletes its gray releases
	awaitNotified(main, 2)
	awaitNotified(gray, 2)

	// That includes the writes that a node accepts while it stops.
	node.Terminate()
	var acked []string
	for {
		id := fmt.Sprint("late-", len(acked))
		if code, _, err := c.do(http.MethodPost, configs, config(id, "x")); err != nil || code != http.StatusOK {
			break
		}
		acked = append(acked, id)
	}
	if len(acked) == 0 {
		t.Fatal("the node accepted no write while it stopped")
	}
	node.Wait(proctest.Timeout)
	notified := a.java[0].DataChanges()
	for _, id := range acked {
		if !slices.Contains(notified, "dataId="+id+"&group=G") {
			t.Fatalf("the Java node was not notified of %s, of %d", id, len(acked))
		}
	}
}

// In a rollback, Nacos has loaded its configs before the bridge starts.
func TestHandOverNotifiesNacos(t *testing.T) {
	t.Parallel()
	node := proctest.Start(t, t.TempDir(), databasetest.Start(t, databasetest.MySQL).Create(t, "nacos").ServerArgs()...)
	s := &bridgeTest{t, newClient(t, node.Addr), nacostest.Start(t, "2.2.0")}
	var notified sync.Map
	s.remote.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		isNotification := strings.HasSuffix(r.URL.Path, "/dataChange")
		if isNotification {
			notified.Store(r.FormValue("dataId"), true)
		}
		return isNotification
	})
	s.local.must(http.MethodPost, configs, config("earlier", "x"))
	s.start("--hand-over", "--services", "*")
	s.local.must(http.MethodPost, configs, config("later", "x"))
	for _, id := range []string{"earlier", "later"} {
		proctest.Eventually(t, proctest.Timeout, "a notification of "+id, func() bool {
			_, found := notified.Load(id)
			return found
		})
	}
}

// writers generate load on some nodes. Each writer publishes successive versions of its own config
// and registers instances. Registrations must never fail.
type writers struct {
	testing.TB
	stop chan struct{}
	once sync.Once
	wg   sync.WaitGroup

	mu    sync.Mutex
	acked map[string]int // the last content that was acknowledged
	total int
}

func startWriters(t testing.TB, nodes ...*client) *writers {
	w := &writers{TB: t, stop: make(chan struct{}), acked: map[string]int{}}
	t.Cleanup(func() { w.end() })
	for i, c := range nodes {
		w.wg.Go(func() { w.run(c, fmt.Sprintf("load-%d", i)) })
	}
	return w
}

func (w *writers) run(c *client, id string) {
	for n := 1; ; n++ {
		select {
		case <-w.stop:
			return
		case <-time.After(20 * time.Millisecond):
		}
		if code, body, err := c.do(http.MethodPost, "/nacos/v1/ns/instance", instance(id, n%5)); err != nil || code != 200 {
			w.Errorf("a registration fails: %d %s %v", code, body, err)
		}
		code, body, err := c.do(http.MethodPost, configs, config(id, strconv.Itoa(n)))
		if err != nil || code != 200 && code != 503 {
			w.Errorf("publish: %d %s %v", code, body, err)
		}
		if code == 200 {
			w.mu.Lock()
			w.acked[id] = n
			w.total++
			w.mu.Unlock()
		}
	}
}

// await waits until more writes are acknowledged.
func (w *writers) await(more int) {
	w.Helper()
	count := func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.total
	}
	until := count() + more
	proctest.Eventually(w, proctest.Timeout, "writes are acknowledged", func() bool { return count() >= until })
}

// end stops the writers and returns the last acknowledged content of each.
func (w *writers) end() map[string]int {
	w.once.Do(func() { close(w.stop) })
	w.wg.Wait()
	return w.acked
}
