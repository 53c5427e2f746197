//go:build full && linux

package apps

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"nactor/test/harness/proctest"
)

// project is a directory in java/, with a provider and a consumer.
type project struct {
	name    string
	greeter string   // its Dubbo interface
	callers []string // the ways in which its consumer calls
}

var (
	spring  = &project{"spring", "demo.Greeter", []string{"interface", "application", "spring"}}
	dubbo27 = &project{"dubbo27", "demo.OldGreeter", []string{"dubbo27"}}
)

// service returns the name under which Dubbo registers the interface.
func (p *project) service() string { return "providers:" + p.greeter + "::" }

// configReader returns the caller that reports the consumer's config.
func (p *project) configReader() string { return p.name + "-config" }

// build compiles the project, and returns its class path. Dependencies stay in the user's cache.
func (p *project) build(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs(filepath.Join("java", p.name))
	must(t, err)
	pom, err := os.ReadFile(filepath.Join(source, "pom.xml"))
	must(t, err)
	cache, err := os.UserCacheDir()
	must(t, err)
	jars := filepath.Join(cache, "nactor-apps", fmt.Sprintf("%s-%x", p.name, crc32.ChecksumIEEE(pom)))
	complete := filepath.Join(jars, "complete")
	if _, err := os.Stat(complete); err != nil {
		proctest.Require(t, run("mvn", "-q", "-B", "-f", source, "dependency:copy-dependencies", "-DoutputDirectory="+jars))
		must(t, os.WriteFile(complete, nil, 0o644))
	}
	files, err := filepath.Glob(filepath.Join(source, "*.java"))
	must(t, err)
	classes := t.TempDir()
	options := []string{"-J-XX:TieredStopAtLevel=1", "-proc:none", "-parameters", "-cp", jars + "/*", "-d", classes, "java/Calls.java"}
	must(t, run("javac", append(options, files...)...))
	return classes + ":" + source + ":" + jars + "/*"
}

// jvm is a running provider or consumer of one project.
type jvm struct {
	*project
	process                   *os.Process
	exited                    chan struct{}
	webPort, rpcPort, qosPort int
}

// launch starts a main class without waiting. Its standard error is copied to calls.
func (l *lab) launch(t *testing.T, p *project, class, name string, calls io.Writer) *jvm {
	t.Helper()
	port := proctest.FreePort(l.owner)
	j := &jvm{project: p, exited: make(chan struct{}), webPort: port, rpcPort: port + 1000, qosPort: port + 1001}
	home := l.owner.TempDir()
	log, err := os.Create(filepath.Join(cmp.Or(*logsFlag, home), fmt.Sprintf("%s-%s-%s.log", l.owner.Name(), p.name, name)))
	must(t, err)
	cmd := exec.Command("java", "-Xms128m", "-Xmx300m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xverify:none",
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.math=ALL-UNNAMED", // for Dubbo 2.7
		"-Duser.home="+home, "-Djava.io.tmpdir="+home, "-Dme="+name, "-Dip="+l.ip, "-Dtenant="+namespace,
		"-Dservers="+l.servers.list(), "-Dregistry="+l.servers.registryURL(),
		fmt.Sprint("-DwebPort=", j.webPort), fmt.Sprint("-DrpcPort=", j.rpcPort), fmt.Sprint("-DqosPort=", j.qosPort),
		"-cp", l.classPaths[p], class)
	if l.servers.token != "" {
		cmd.Args = slices.Insert(cmd.Args, 1, "-DnacosUser="+user, "-DnacosPassword="+password)
	}
	cmd.Dir = home
	cmd.Env = append(os.Environ(), "DUBBO_IP_TO_BIND="+l.ip)
	cmd.Stdout = log
	cmd.Stderr = io.MultiWriter(log, calls)
	must(t, proctest.StartChild(cmd))
	j.process = cmd.Process
	go func() {
		cmd.Wait()
		log.Close()
		close(j.exited)
	}()
	l.owner.Cleanup(func() {
		j.process.Kill()
		<-j.exited
	})
	return j
}

// switches returns what a pod's hooks do to take a provider online or offline, one for each framework.
func (j *jvm) switches() []func(online bool) error {
	if j.project == spring {
		return []func(bool) error{j.switchDubbo, j.switchSpring}
	}
	return []func(bool) error{j.switchDubbo}
}

func (j *jvm) switchDubbo(online bool) error {
	command := "/offline"
	if online {
		command = "/online"
	}
	return proctest.OK(proctest.Send(fmt.Sprint("127.0.0.1:", j.qosPort), "", "GET", command, ""))
}

func (j *jvm) switchSpring(online bool) error {
	body := `{"status":"DOWN"}`
	if online {
		body = `{"status":"UP"}`
	}
	return proctest.OK(proctest.Send(fmt.Sprint("127.0.0.1:", j.webPort), "", "POST", "/actuator/serviceregistry", body))
}

// services returns the services that a provider registers, by port.
func (j *jvm) services() map[int][]string {
	if j.project == spring {
		return map[int][]string{j.rpcPort: {j.service(), "orders-rpc"}, j.webPort: {"orders"}}
	}
	return map[int][]string{j.rpcPort: {j.service()}}
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
