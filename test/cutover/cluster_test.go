//go:build (ci || full) && linux

package cutover

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/persistence/database/databasetest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/proctest"
)

// lab is what all clusters share.
type lab struct {
	binary    string // with the scripts beside it, as in the archive
	mysql     *databasetest.Server
	databases atomic.Int32
	firewall  bool // the test has a network of its own
}

func newLab(t *testing.T) *lab {
	dir := t.TempDir()
	l := &lab{binary: filepath.Join(dir, "target", "nactor"), mysql: databasetest.Start(t, databasetest.MySQL, "--max-connections=1000")}
	must(t, os.CopyFS(filepath.Join(dir, "bin"), os.DirFS("../../bin")))
	must(t, os.Mkdir(filepath.Dir(l.binary), 0o755))
	must(t, os.Link(proctest.Binary(t), l.binary))
	return l
}

// cluster is the machines of one Nacos, whichever server they run.
type cluster struct {
	*lab
	t        *testing.T
	java     *nacostest.Cluster
	nodes    []*javatest.Node // the first coordinates
	database databasetest.Database
	flags    []string // of Java
	token    string   // of the applications
}

// newCluster creates the homes of n nodes, or of a standalone server, and a database that a real Nacos has written.
func (l *lab) newCluster(t *testing.T, n int) *cluster {
	d := l.mysql.Create(t, fmt.Sprint("nacos", l.databases.Add(1)))
	dump, err := os.ReadFile("../../persistence/database/testdata/recorded/2.5.1.sql")
	must(t, err)
	d.Exec(t, strings.Split(strings.TrimSpace(string(dump)), ";\n")...)
	c := &cluster{lab: l, t: t, java: nacostest.NewCluster(), database: d}
	c.java.Standalone = n == 1
	// Nactor gets the password only if Java's flags are carried over.
	c.flags = []string{"-Ddb.password.0=" + d.Password, fmt.Sprint("-Dnacos.standalone=", n == 1)}
	c.nodes = javatest.Proxied(t, n, nacostest.ClusterVersion, c.java)
	slices.SortFunc(c.nodes, func(a, b *javatest.Node) int { return strings.Compare(a.Addr, b.Addr) })
	c.configure("spring.sql.init.platform=mysql", "db.num=1", "db.url.0=jdbc:mysql://"+d.Addr+"/"+d.Name, "db.user.0="+d.User,
		"nactor.check.this-host=true")
	if c.java.Standalone {
		must(t, os.Remove(filepath.Join(c.nodes[0].Home, "conf/cluster.conf")))
	}
	return c
}

// clusterKey is optional on loopback, without logins. Most tests do without, because each process takes long to derive it.
const clusterKey = "nactor.cluster.key=the-key-of-this-cluster"

func (c *cluster) configure(lines ...string) {
	for _, n := range c.nodes {
		n.Configure(strings.Join(lines, "\n"))
	}
}

// start starts Java, and gives it data.
func (c *cluster) start() *cluster {
	c.t.Helper()
	for _, n := range c.nodes {
		c.startJava(n)
	}
	c.send(c.nodes[0], slices.Concat(registrations, operations)...)
	return c
}

func (c *cluster) startJava(n *javatest.Node) {
	c.t.Helper()
	n.Launch(c.flags...)
	n.WaitReady()
}

// run runs a subtest on the cluster. The later ones depend on it.
func (c *cluster) run(name string, test func(*cluster)) {
	passed := c.t.Run(name, func(t *testing.T) {
		sub := *c
		sub.t = t
		test(&sub)
	})
	if !passed {
		c.t.FailNow()
	}
}

// launchAll starts nactor upgrade on all machines.
func (c *cluster) launchAll(args ...string) (commands []*command) {
	c.t.Helper()
	for _, n := range c.nodes {
		commands = append(commands, c.launch(n, args...))
	}
	return commands
}

// replace replaces Java, checks Nactor's first responses, and returns the pause.
func (c *cluster) replace(flags ...string) time.Duration {
	c.t.Helper()
	pause := c.watch()
	succeed(c.launchAll(append([]string{"replace", "--yes"}, flags...)...)...)
	return pause()
}

// goBack returns to Java, which must then have Nactor's data.
func (c *cluster) goBack() {
	c.t.Helper()
	c.send(c.nodes[0], registrations...)
	want := c.data(c.nodes[0])
	succeed(c.launchAll("return", "--yes")...)
	c.send(c.nodes[0], registrations...)
	c.checkJava(want)
}

// checkJava checks that Java serves on all machines, with the given data.
func (c *cluster) checkJava(want string) {
	c.t.Helper()
	for _, n := range c.nodes {
		if _, byJava, err := c.query(c.t.Context(), n); !byJava || n.Successor() != 0 || machine.StartsNactor(n.Home) {
			c.t.Fatalf("%s does not belong to Java: %v", n.Addr, err)
		}
	}
	c.checkData(want, c.nodes[0])
}

// doctor returns what nactor doctor prints about a node's cluster.
func (c *cluster) doctor(n *javatest.Node) string {
	cmd := exec.CommandContext(c.t.Context(), c.binary, "doctor", "--server", n.Addr)
	cmd.Env = append(os.Environ(), "NACTOR_TOKEN="+c.token)
	out, _ := cmd.CombinedOutput() // it fails if it finds something
	return strings.Join(strings.Fields(string(out)), " ")
}

// files lists the files of a home with their modes and sizes, except the logs.
func (c *cluster) files(n *javatest.Node) (list string) {
	c.t.Helper()
	must(c.t, fs.WalkDir(os.DirFS(n.Home), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || strings.HasPrefix(name, "logs/") {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			list += fmt.Sprintln(name, info.Mode(), info.Size())
		}
		return err
	}))
	return list
}

// unchanged returns a function that checks that Java serves, and that the homes of the nodes are as now.
func (c *cluster) unchanged(nodes ...*javatest.Node) (check func()) {
	c.t.Helper()
	data := c.data(c.nodes[0])
	before := map[*javatest.Node]string{}
	for _, n := range nodes {
		before[n] = c.files(n)
	}
	return func() {
		c.t.Helper()
		c.checkJava(data)
		for n, want := range before {
			if got := c.files(n); got != want {
				c.t.Fatalf("the home of %s has\n%s\nwant\n%s", n.Addr, got, want)
			}
		}
	}
}
