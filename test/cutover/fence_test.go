//go:build full && linux

package cutover

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

// testWritesUpToTheSwitch registers persistent instances at every node, until Nactor acknowledges them.
func testWritesUpToTheSwitch(c *cluster) {
	key := naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "ledger"}
	ctx, stop := context.WithCancel(c.t.Context())
	var writers sync.WaitGroup
	acknowledged := make([][]*naming.Instance, len(c.nodes))
	for i, n := range c.nodes {
		writers.Go(func() {
			api := c.client(n).SyncAPI("2.5.1")
			for port := 1; wake.Sleep(ctx, 100*time.Millisecond) == nil; port++ {
				in := &naming.Instance{IP: fmt.Sprint("127.0.1.", 1+i), Port: port, Cluster: "DEFAULT", Weight: 1, Enabled: true}
				if api.WriteInstance(ctx, http.MethodPost, key, in) == nil {
					acknowledged[i] = append(acknowledged[i], in)
				}
			}
		})
	}
	defer writers.Wait()
	defer stop()
	succeed(c.launchAll("replace", "--yes")...)
	stop()
	writers.Wait()
	want := slices.Concat(acknowledged...)
	if len(want) == 0 {
		c.t.Fatal("no write was acknowledged")
	}
	proctest.Eventually(c.t, proctest.Timeout, "Nactor has all acknowledged writes", func() error {
		s, err := c.client(c.nodes[0]).Service(c.t.Context(), key)
		if s == nil {
			return fmt.Errorf("no service: %w", err)
		}
		for _, in := range want {
			if !slices.ContainsFunc(s.Instances, func(got *naming.Instance) bool { return got.Addr() == in.Addr() }) {
				return fmt.Errorf("%v is lost", in.Addr())
			}
		}
		return nil
	})
}

// tableOf returns the nft table of a node's fence or rule, or "".
func tableOf(n *javatest.Node) string {
	out, _ := exec.Command("nft", "list", "tables").Output() // an error shows as none
	ip, port, _ := strings.Cut(n.Addr, ":")
	prefix := fmt.Sprintf("nactor_%s_%08x", port, crc32.ChecksumIEEE([]byte(ip)))
	for _, name := range strings.Fields(string(out)) {
		if strings.HasPrefix(name, prefix) && !strings.HasSuffix(name, "_try") {
			return name
		}
	}
	return ""
}

// replaceUpToTheFence starts the commands, and holds the first read behind the fence.
func (c *cluster) replaceUpToTheFence() (commands []*command, resume func()) {
	n := c.nodes[first]
	fenced, resume := c.holdJava(n, func(r *http.Request) bool {
		return r.FormValue("withInstances") == "true" && strings.HasSuffix(tableOf(n), "_f")
	})
	commands = c.launchAll("replace", "--yes")
	fenced()
	return commands, resume
}

func testSlowCopyCallsTheSwitchOff(c *cluster) {
	check := c.unchanged(c.nodes...)
	commands, resume := c.replaceUpToTheFence()
	fail("the last copy did not fit", commands...)
	resume()
	check()
}

// The stalled node may be a raft leader that has acknowledged a write, which the copied node then lacks.
func testStalledMemberCallsTheSwitchOff(c *cluster) {
	check := c.unchanged(c.nodes...)
	n := c.nodes[last]
	_, resume := c.holdJava(n, func(*http.Request) bool { return strings.HasSuffix(tableOf(n), "_f") })
	fail("its Java node does not respond", c.launchAll("replace", "--yes")...)
	resume()
	check()
}

// A node that is cut off from raft lists other persistent instances than the rest. Here, the last node lists none.
func testDisagreeingMemberCallsTheSwitchOff(c *cluster) {
	check := c.unchanged(c.nodes...)
	n := c.nodes[last]
	empty := nacostest.NewCluster()
	defer empty.Started(n.Addr, c.t.TempDir())()
	c.java.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		isCutOff := r.Host == n.Addr && r.FormValue("withInstances") == "true"
		if isCutOff {
			empty.ServeHTTP(w, r)
		}
		return isCutOff
	})
	fail("disagrees with the first Java node about the service", c.launchAll("replace", "--yes")...)
	c.java.Intercept(nil)
	check()
}

func testFlushedFenceCallsTheSwitchOff(c *cluster) {
	check := c.unchanged(c.nodes...)
	commands, resume := c.replaceUpToTheFence()
	must(c.t, exec.Command("nft", "flush", "table", "inet", tableOf(c.nodes[last])).Run())
	resume()
	fail("was flushed", commands...)
	check()
}

func testFenceOutlivesNoCommand(c *cluster) {
	n := c.nodes[0]
	want := c.data(n)
	commands, resume := c.replaceUpToTheFence()
	c.inject(killed, commands[0], n)
	resume()
	impatient := nacosclient.New(n.Addr, nacosclient.Options{Timeout: 200 * time.Millisecond})
	proctest.Eventually(c.t, proctest.Timeout, "the fence has expired", func() error {
		_, err := impatient.State(c.t.Context())
		return err
	})
	c.checkJava(want)
	c.replace()
}

func testFlushedRuleIsAddedAgain(c *cluster) {
	n := c.nodes[0]
	starting, resume := c.holdJava(n, func(*http.Request) bool { return true })
	cmd := c.launch(n, "return", "--yes")
	starting()
	must(c.t, exec.Command("nft", "delete", "table", "inet", tableOf(n)).Run())
	proctest.Eventually(c.t, proctest.Timeout, "the rule is back", func() bool { return tableOf(n) != "" })
	resume()
	cmd.await("] wait for the clients")
	c.send(n, registrations...)
	fail("was found flushed", cmd)
}
