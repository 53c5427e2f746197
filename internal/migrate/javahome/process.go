package javahome

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Process is a Java node that runs.
type Process struct {
	PID     int
	UID     int
	Unit    string // the service of systemd that it belongs to; "": none
	Command Command
}

// Command is how a Java node was started.
type Command struct {
	Args []string `json:"args"`
	Env  []string `json:"env"`
	Dir  string   `json:"dir"`
}

// Find returns the Java node that runs in a home, nil when there is none. Where a system has no
// /proc it finds none.
func Find(home string) (*Process, error) {
	want, err := filepath.EvalSymlinks(home)
	if err != nil {
		return nil, err
	}
	dirs, err := filepath.Glob("/proc/[0-9]*")
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		line, err := os.ReadFile(filepath.Join(dir, "cmdline"))
		if err != nil || len(line) == 0 {
			continue // it has ended since, or is about to
		}
		args := split(line)
		if at, ok := homeOf(args); !ok || !sameDir(at, want) {
			continue
		}
		p, err := read(dir, args)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue
		}
		return p, err
	}
	return nil, nil
}

func split(list []byte) []string {
	return strings.Split(string(bytes.TrimSuffix(list, []byte{0})), "\x00")
}

// homeOf returns the home that a command line names, if it is that of a Java node.
func homeOf(args []string) (home string, ok bool) {
	if !strings.HasPrefix(filepath.Base(args[0]), "java") {
		return "", false
	}
	for _, arg := range args[1:] {
		if home, ok := strings.CutPrefix(arg, "-Dnacos.home="); ok {
			return home, true
		}
	}
	return "", false
}

func sameDir(name, resolved string) bool {
	at, err := filepath.EvalSymlinks(name)
	return err == nil && at == resolved
}

// read returns what /proc says of a process.
func read(dir string, args []string) (*Process, error) {
	pid, err := strconv.Atoi(filepath.Base(dir))
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	p := &Process{PID: pid, UID: int(info.Sys().(*syscall.Stat_t).Uid), Unit: Unit(pid), Command: Command{Args: args}}
	if p.UID != os.Geteuid() && os.Geteuid() != 0 {
		return p, nil // the rest is secret
	}
	env, err := os.ReadFile(filepath.Join(dir, "environ"))
	if err != nil {
		return nil, err
	}
	p.Command.Env = split(env)
	p.Command.Dir, err = os.Readlink(filepath.Join(dir, "cwd"))
	return p, err
}

// Unit returns the service in which systemd has started a process, "" when it has not.
func Unit(pid int) string {
	groups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "" // it has ended, or this is no Linux
	}
	return unitOf(string(groups))
}

func unitOf(groups string) string {
	for line := range strings.Lines(groups) {
		name := filepath.Base(strings.TrimSpace(line))
		if strings.HasSuffix(name, ".service") && strings.Contains(line, "/system.slice/") {
			return name
		}
	}
	return ""
}

// Embedded reports whether the node keeps configurations in itself rather than in a database.
func (c Command) Embedded() bool { return slices.Contains(c.Args, "-DembeddedStorage=true") }

// Standalone reports whether the node is no member of a cluster.
func (c Command) Standalone() bool { return slices.Contains(c.Args, "-Dnacos.standalone=true") }

// Functions returns what the node serves: naming, config, or "" for all.
func (c Command) Functions() string {
	for _, arg := range c.Args {
		if f, ok := strings.CutPrefix(arg, "-Dnacos.functionMode="); ok {
			return f
		}
	}
	return ""
}

// With returns the command with more properties of Java.
func (c Command) With(properties ...string) Command {
	c.Args = slices.Insert(slices.Clone(c.Args), 1, properties...)
	return c
}

// The file below the home that has the command of the Java node that was replaced.
const commandFile = "data/java-node.json"

// Remember writes down how the Java node of a home was started, for the way back.
func (c Command) Remember(home string) error {
	text, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	name := filepath.Join(home, commandFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o600) // the environment may have passwords
}

// Recall returns how the Java node of a home was started. The error is that of a file that does not
// exist when nobody has written it down.
func Recall(home string) (c Command, err error) {
	name := filepath.Join(home, commandFile)
	text, err := os.ReadFile(name)
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(text, &c); err != nil {
		return c, fmt.Errorf("%s: %w", name, err)
	}
	if len(c.Args) == 0 {
		return c, fmt.Errorf("%s has no command", name)
	}
	return c, nil
}

// Usual returns the command by which Nacos's own startup.sh starts the node of a home, for a home
// whose Java node nobody has seen running.
func Usual(home string, embedded bool) Command {
	java := "java"
	if dir := os.Getenv("JAVA_HOME"); dir != "" {
		java = filepath.Join(dir, "bin", "java")
	}
	args := []string{java}
	if embedded {
		args = append(args, "-DembeddedStorage=true")
	}
	args = append(args, "-server", "-Xms2g", "-Xmx2g", "-Xmn1g", "-Dnacos.member.list=", "-Dloader.path="+home+"/plugins/health,"+home+"/plugins/cmdb",
		"-Dnacos.home="+home, "-jar", home+"/target/nacos-server.jar", "--spring.config.additional-location=file:"+home+"/conf/",
		"--logging.config="+home+"/conf/nacos-logback.xml", "--server.max-http-header-size=524288", "nacos.nacos")
	return Command{Args: args, Env: os.Environ(), Dir: home}
}
