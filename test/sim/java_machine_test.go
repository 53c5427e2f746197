//go:build !windows

package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nactor/cmd/nactor/cli/migrate"
	local "nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/migrate/rolling"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
	"nactor/internal/sys/wake"
	"nactor/test/harness/distrotest"
	"nactor/test/harness/simnet"
)

// machine has a Nacos home, in which Java, Nactor and the commands of nactor upgrade run.
type machine struct {
	w                   *world
	cluster             *distrotest.Processes
	name, address, home string

	mu           sync.Mutex
	processes    int // how many have been started
	java, server *process
	host         *simnet.Host // of the process that has the ports
}

// process is a Java node, or a Nactor server.
type process struct {
	pid     int
	command local.Command
	ctx     context.Context // canceled by a signal
	signal  context.CancelFunc
	exited  chan error // closed
}

func (p *process) running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

const (
	firstPID = 1 << 23 // above those of Linux, so that /proc knows none
	// javaStartTime passes before a Java node opens a port. A real one takes longer, in which nothing new happens.
	javaStartTime = 3 * time.Second
)

func (w *world) newMachine(cluster *distrotest.Processes, name string) *machine {
	m := &machine{w: w, cluster: cluster, name: name, address: w.address(name), home: w.t.TempDir()}
	w.homes[name] = m.home
	properties := fmt.Sprintf("server.port=%d\nserver.address=%s\nnacos.inetutils.ip-address=%[2]s\n", simnet.HTTPPort, w.net.IP(name))
	properties += strings.Join(w.settings, "\n")
	if err := errors.Join(os.Mkdir(filepath.Join(m.home, "conf"), 0o755),
		os.WriteFile(filepath.Join(m.home, "conf/application.properties"), []byte(properties), 0o644),
		os.WriteFile(filepath.Join(m.home, "conf/cluster.conf"), []byte(strings.Join(w.addresses(), "\n")+"\n"), 0o644)); err != nil {
		w.t.Fatal(err)
	}
	return m
}

// configure adds a line to the settings of the home.
func (m *machine) configure(line string) (undo func()) {
	name := filepath.Join(m.home, "conf/application.properties")
	old, readErr := os.ReadFile(name)
	write := func(text string) {
		if err := errors.Join(readErr, os.WriteFile(name, []byte(text), 0o644)); err != nil {
			m.w.t.Fatal(err)
		}
	}
	write(string(old) + "\n" + line)
	return func() { write(string(old)) }
}

// running returns the processes that run. Each may be nil.
func (m *machine) running() (java, server *process) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.java.running() {
		java = m.java
	}
	if m.server.running() {
		server = m.server
	}
	return java, server
}

func (m *machine) runsJava() bool {
	java, _ := m.running()
	return java != nil
}

func (m *machine) runsNactor() bool {
	_, server := m.running()
	return server != nil
}

// simulated returns the Java node that runs here, or ran here last.
func (m *machine) simulated() *distrotest.Node { return m.cluster.Node(m.address) }

func (m *machine) setQuirks(q distrotest.Quirks) { m.cluster.SetQuirks(m.address, q) }

// start starts a Java node or a Nactor server.
func (m *machine) start(c local.Command) *process {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.processes++
	p := &process{pid: firstPID + m.processes, command: c, exited: make(chan error)}
	p.ctx, p.signal = context.WithCancel(context.Background())
	run := m.runServer
	if filepath.Base(c.Args[0]) == "java" {
		m.java, run = p, m.runJava
	} else {
		m.server = p
	}
	m.w.processes.Go(func() {
		defer close(p.exited)
		run(p)
	})
	return p
}

func (m *machine) startJava()   { m.start(local.DefaultCommand(m.home, true)) }
func (m *machine) startNactor() { m.start(local.Command{Args: []string{"nactor"}}) }

func (m *machine) runJava(p *process) {
	m.w.trace("start Java on %s", m.name)
	if wake.Sleep(p.ctx, javaStartTime) != nil {
		return
	}
	host := m.w.net.Boot(m.name)
	m.mu.Lock()
	m.host = host
	m.mu.Unlock()
	// The kernel dates files by real time, and the commands compare those of the services with their own clock.
	_ = filepath.WalkDir(filepath.Join(m.home, "data/naming"), func(name string, _ os.DirEntry, _ error) error {
		return os.Chtimes(name, time.Now(), time.Now())
	})
	m.cluster.Run(p.command.Args, host.Network(), p.ctx.Done())
	host.Kill()
	m.w.trace("Java on %s has exited", m.name)
}

// runServer is nactor server, which first waits for the ports of Java.
func (m *machine) runServer(p *process) {
	if java, _ := m.running(); java != nil {
		select {
		case <-java.exited:
		case <-p.ctx.Done():
			return
		}
	}
	cfg := (&node{w: m.w, home: m.home, version: newVersion, host: m.host}).settings()
	host := m.w.net.Boot(m.name)
	err := rolling.ArchiveStaleStore(network.With(p.ctx, host.Network()), cfg, migrate.ReplaceEnv, func(text string) { m.w.trace("%s: %s", m.name, text) })
	host.Kill()
	if err != nil {
		m.w.t.Errorf("%s: %v", m.name, err)
		return
	}
	n := m.w.start(m.name)
	defer context.AfterFunc(p.ctx, n.signal)()
	<-n.ctx.Done()
}

// signal is kill(2). A suspended Java node is killed or continued in the same instant, so that needs no model.
func (m *machine) signal(pid int, s syscall.Signal) error {
	java, server := m.running()
	for _, p := range []*process{java, server} {
		if p != nil && p.pid == pid {
			if s == syscall.SIGKILL || s == syscall.SIGTERM {
				p.signal()
			}
			return nil
		}
	}
	return syscall.ESRCH
}

// stop kills Java, stops Nactor gracefully, and waits for both.
func (m *machine) stop() {
	java, server := m.running()
	for _, p := range []*process{server, java} {
		if p != nil {
			p.signal()
			<-p.exited
		}
	}
}

// command is a run of nactor upgrade. It dials from a host of its own, because a host has one process.
type command struct {
	*simnet.Host
	m         *machine
	interrupt context.CancelFunc
	stall     atomic.Int64  // nanoseconds after it has started a server, as with Ctrl+Z
	done      chan struct{} // closed when err is set
	err       error

	mu     sync.Mutex
	output strings.Builder
}

// procedures are the commands of nactor upgrade.
var procedures = map[string]func(context.Context, local.Options) error{
	"replace":    func(ctx context.Context, o local.Options) error { return rolling.Replace(ctx, o, false) },
	"return":     rolling.Rollback,
	"stop":       rolling.Stop,
	"check-stop": rolling.CheckStop,
}

// launch starts a command, which may end in --force.
func (m *machine) launch(line string) *command {
	verb, force := strings.CutSuffix(line, " --force")
	c := &command{Host: m.w.net.Boot("command on " + m.name), m: m, done: make(chan struct{}), err: errors.New("killed")}
	ctx, cancel := context.WithCancel(network.With(context.Background(), network.Network{Simulated: c}))
	c.interrupt = cancel
	java := &distro.Client{HTTP: &http.Client{Transport: &http.Transport{DialContext: c.DialContext, MaxIdleConnsPerHost: 8}}}
	m.w.trace("%s: nactor upgrade %s", m.name, line)
	m.w.processes.Go(func() {
		defer close(c.done)
		defer c.kill()
		c.err = procedures[verb](ctx, local.Options{Home: m.home, Storage: "embedded", Client: java, Out: c, Env: c.env(), Force: force})
		m.w.trace("%s: nactor upgrade %s has ended: %v", m.name, line, c.err)
	})
	return c
}

// env replaces what the command knows of the processes on its machine.
func (c *command) env() *local.Env {
	m, env := c.m, *migrate.ReplaceEnv
	env.FindJava = func(string) (*local.Process, error) {
		if java, _ := m.running(); java != nil {
			return &local.Process{PID: java.pid, UID: os.Geteuid(), Command: java.command}, nil
		}
		return nil, nil
	}
	env.Launchers = func(string, int) launcher.Survey { return launcher.Survey{} }
	env.CheckJava = func(local.Command) error { return nil }
	env.Install = func(string) (string, error) { return "nothing", nil }
	env.Start = func(_ string, command local.Command) (int, <-chan error, error) {
		c.exitIfKilled()
		p := m.start(command)
		time.Sleep(time.Duration(c.stall.Load()))
		return p.pid, p.exited, nil
	}
	env.Signal = func(pid int, s syscall.Signal) error {
		c.exitIfKilled()
		return m.signal(pid, s)
	}
	env.RunningServer = func(string) (pid int, address string, err error) {
		if _, server := m.running(); server != nil {
			return server.pid, m.address, nil
		}
		return 0, "", nil
	}
	env.ServerAddress = func(string) (string, error) {
		if n := m.w.node(m.name); n == nil || !n.listening() {
			return "", errRefused
		}
		return m.address, nil
	}
	env.Ready = func(ctx context.Context, dir string) error {
		client := nacosclient.New(m.address, nacosclient.Options{})
		defer client.Close()
		_, err := env.ServerAddress(dir)
		return cmp.Or(err, (&admin.Client{Client: client}).Ready(ctx))
	}
	env.SettingsChanged = func(*settings.Config) bool { return false }
	env.SavedToken = func(string) string { return "" }
	return &env
}

// Listen opens a port of the machine. If no server runs, it has the machine's address until Close.
func (c *command) Listen(addr string) (net.Listener, error) {
	if c.m.runsJava() {
		return c.Host.Listen(addr) // only to see that it is free
	}
	host := c.m.w.net.Boot(c.m.name)
	l, err := host.Listen(addr)
	return onlyPort{l, host}, err
}

type onlyPort struct {
	net.Listener
	host *simnet.Host
}

func (p onlyPort) Close() error {
	p.host.Kill()
	return nil
}

// kill is kill -9. The command ends before it next prints or touches a process, so it never cleans up.
func (c *command) kill() {
	c.Kill()
	c.interrupt()
}

func (c *command) exitIfKilled() {
	if !c.Alive() {
		runtime.Goexit()
	}
}

func (c *command) Write(b []byte) (int, error) {
	c.exitIfKilled()
	c.m.w.trace("%s> %s", c.m.name, b)
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.Write(b)
}

func (c *command) printed() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.output.String()
}

// commandLimit detects a command that hangs.
const commandLimit = 10 * time.Minute

// awaitOutput waits until the command has printed text.
func (c *command) awaitOutput(text string) {
	c.m.w.t.Helper()
	printed := func() bool { return strings.Contains(c.printed(), text) }
	c.m.w.within(commandLimit, "the command prints "+text, func() bool { return printed() || !c.Alive() })
	if !printed() {
		c.m.w.t.Fatalf("the command has ended before %q: %v", text, c.wait())
	}
}

func (c *command) wait() error {
	c.m.w.t.Helper()
	select {
	case <-c.done:
	case <-time.After(commandLimit):
		c.kill()
		c.m.w.t.Fatalf("the command hangs:\n%s", c.printed())
	}
	return c.err
}

// must runs a command that has to succeed.
func (m *machine) must(line string) {
	m.w.t.Helper()
	if c := m.launch(line); c.wait() != nil {
		m.w.t.Fatalf("nactor upgrade %s on %s: %v\n%s", line, m.name, c.err, c.printed())
	}
}
