//go:build (ci || full) && linux

package cutover

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

// appendLine adds a line to a file of a home until the test ends.
func (c *cluster) appendLine(n *javatest.Node, file, line string) {
	name := filepath.Join(n.Home, file)
	before, err := os.ReadFile(name)
	must(c.t, err)
	must(c.t, os.WriteFile(name, []byte(string(before)+line+"\n"), 0))
	c.t.Cleanup(func() { must(c.t, os.WriteFile(name, before, 0)) })
}

const settingsFile = "conf/application.properties"

func testRefusals(c *cluster) {
	c.start()
	n := c.nodes[0]
	refuses := func(c *cluster, texts ...string) {
		n.Kill()
		c.startJava(n)
		check := c.unchanged(n)
		cmd := c.launch(n, "replace", "--yes")
		for _, text := range texts {
			fail(text, cmd)
		}
		check()
	}
	c.run("embedded storage", func(c *cluster) {
		c.appendLine(n, settingsFile, "spring.sql.init.platform=")
		refuses(c, "embedded storage", "keep-the-address", "nactor bridge")
	})
	c.run("another database", func(c *cluster) {
		c.appendLine(n, settingsFile, "spring.sql.init.platform=kingbase")
		refuses(c, "database kingbase", "keep-the-address")
	})
	c.run("a version without a listing", func(c *cluster) {
		c.appendLine(n, settingsFile, "nacos.core.auth.enabled=true") // the version comes before the missing key
		c.java.Intercept(nacostest.As201)
		defer c.java.Intercept(nil)
		refuses(c, "2.0.1 cannot be replaced", "nactor bridge")
	})
	c.run("container", func(c *cluster) {
		env := n.Env
		defer func() { n.Env = env }()
		n.Env = append(slices.Clone(env), "KUBERNETES_SERVICE_HOST=127.0.0.1")
		refuses(c, "container", "nactor bridge")
	})
	c.run("no access to the database", func(c *cluster) {
		c.appendLine(n, settingsFile, "db.user.0=nobody")
		refuses(c, "Access denied")
	})
	c.run("a login that the settings do not show", func(c *cluster) {
		defer c.java.Intercept(nil)
		for path, setting := range map[string]string{"/nacos/v1/cs/configs": "nacos.core.auth.enabled", "/nacos/v3/admin/": "nacos.core.auth.admin.enabled"} {
			c.java.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				denied := strings.HasPrefix(r.URL.Path, path)
				if denied {
					w.WriteHeader(http.StatusForbidden)
				}
				return denied
			})
			check := c.unchanged(n)
			fail("add "+setting+"=true", c.launch(n, "replace", "--yes", "--force"))
			check()
		}
	})
	c.run("missing feature", func(c *cluster) {
		c.send(n, `PUT /service serviceName=empty&protectThreshold=0&selector={"type":"label","expression":"CONSUMER.label.a=PROVIDER.label.a"}`)
		refuses(c, "label selectors", "--force", "nactor bridge")
		c.replace("--force")
	})
}

func testDisagreements(c *cluster) {
	c.start()
	a, b := c.nodes[first], c.nodes[last]
	run := func(name string, test func(*cluster)) {
		check := c.unchanged(c.nodes...)
		c.run(name, test)
		check()
	}
	run("the operator declines", func(c *cluster) {
		commands := c.launchAll("replace")
		commands[last].answer("n")
		fail("declined", commands...)
	})
	run("nobody can confirm", func(c *cluster) {
		commands := c.launchAll("replace")
		for _, cmd := range commands {
			cmd.input.Close()
		}
		fail("--yes", commands...)
	})
	run("two commands in one home", func(c *cluster) {
		cmd := c.launch(a, "replace", "--yes")
		cmd.await("waiting for")
		fail("another nactor upgrade command", c.launch(a, "replace", "--yes"))
		c.inject(interrupted, cmd, a)
		fail(undone, cmd)
	})
	run("another cluster key", func(c *cluster) {
		c.appendLine(b, settingsFile, "nactor.cluster.key=the-key-of-another-cluster")
		c.appendLine(a, settingsFile, clusterKey)
		commands := []*command{c.launch(a, "replace", "--yes"), c.launch(b, "replace", "--yes")}
		commands[0].await(b.Addr + " (run this command there; if it runs, check nactor.cluster.key")
		for _, cmd := range commands {
			cmd.await("waiting for")
			must(c.t, cmd.Process.Signal(os.Interrupt))
		}
		fail(undone, commands...)
	})
	run("another member list", func(c *cluster) {
		c.appendLine(b, "conf/cluster.conf", proctest.Host()+":"+proctest.Port)
		fail("member list", c.launch(a, "replace", "--yes"), c.launch(b, "replace", "--yes"))
	})
}
