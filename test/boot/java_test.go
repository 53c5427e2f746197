//go:build full && linux

package boot

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"nactor/persistence/database/databasetest"
	"nactor/test/harness/javatest"
	"nactor/test/harness/nacostest"
)

// Files of a machine.
const (
	home       = "/opt/nacos"
	javaSocket = "/usr/lib/java/socket"
	javaConfig = "/usr/lib/java/config" // the variable for the socket, and the home for the simulation
)

// beJava runs a simulated Java. On a machine, no launcher passes on the test's environment.
func beJava() {
	if config, err := os.ReadFile(javaConfig); err == nil {
		variable, dir, _ := strings.Cut(string(config), " ")
		os.Setenv(variable, javaSocket)
		const option = "-Dnacos.home="
		os.Args = slices.DeleteFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, option) })
		os.Args = slices.Insert(os.Args, 1, option+dir)
	}
	javatest.BeJava()
}

// release is a kind of Nacos.
type release struct {
	mode string
	// unpack creates the home, and returns the address of its server.
	unpack func(*machine, *databasetest.Server) string
}

// standalone2x is a standalone Nacos 2.5 on MySQL.
var standalone2x = &release{"standalone", func(m *machine, mysql *databasetest.Server) string {
	d := mysql.Create(m.t, "nacos"+strings.ToLower(rand.Text()[:8]))
	dump, err := os.ReadFile("../../persistence/database/testdata/recorded/2.5.1.sql")
	must(m.t, err)
	d.Exec(m.t, strings.Split(strings.TrimSpace(string(dump)), ";\n")...)
	java := nacostest.NewCluster()
	java.Standalone = true
	node := javatest.Proxied(m.t, 1, nacostest.ClusterVersion, backend{java, m})[0]
	node.Configure("spring.sql.init.platform=mysql\ndb.num=1\ndb.url.0=jdbc:mysql://" + d.Addr + "/" + d.Name +
		"\ndb.user.0=" + d.User + "\ndb.password.0=" + d.Password)
	must(m.t, os.Remove(filepath.Join(node.Home, "conf/cluster.conf")))
	m.adopt(node, home)
	return node.Addr
}}

// cluster14 is a node of Nacos 1.4 with embedded storage. Its two peers run outside the machine.
var cluster14 = &release{"cluster", func(m *machine, _ *databasetest.Server) string {
	node := javatest.Simulate(m.t, 3)[2]
	node.Kill()
	m.adopt(node, m.path(home))
	return node.Addr
}}

// backend writes Java's files on the machine, as the owner of the home.
type backend struct {
	*nacostest.Cluster
	m *machine
}

func (b backend) Started(address, _ string) (exited func()) {
	dir := b.m.path(home)
	exited = b.Cluster.Started(address, dir)
	_ = exec.Command("chown", "-R", "--from=0", "--reference", dir, dir+"/data").Run() // the test may have ended
	return exited
}

// adopt copies the home of a node to the machine, and installs its Java. The simulation reads the
// settings in dir: that of 2.x on the machine, and that of 1.4 outside.
func (m *machine) adopt(node *javatest.Node, dir string) {
	m.t.Helper()
	m.t.Cleanup(m.powerOff) // before the simulation ends, which waits for its processes
	must(m.t, exec.Command("cp", "-rL", node.Home, m.path(home)).Run())
	must(m.t, exec.Command("cp", "testdata/startup.sh", "testdata/shutdown.sh", m.path(home+"/bin")).Run())
	java, err := os.Executable()
	must(m.t, err)
	m.share(java, "/usr/bin/java")
	must(m.t, os.Chmod(node.Socket.Path, 0o666))
	m.share(node.Socket.Path, javaSocket)
	m.write(javaConfig, node.Socket.Variable+" "+dir)
}
