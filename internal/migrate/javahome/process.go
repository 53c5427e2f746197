package javahome

import (
	"bufio"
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

	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

// Process is a running Java node.
type Process struct {
	PID     int
	UID     int
	Unit    string // its systemd service, if any
	Command Command
	Partial bool // its environment or working directory could not be read
	// InitEnv is the environment of process 1, if it is readable. In a container, every start has it.
	InitEnv []string
}

// Command is the command that started a Java node.
type Command struct {
	Args []string `json:"args"`
	Env  []string `json:"env"`
	Dir  string   `json:"dir"`
	// Resolved names the variables that Nactor does not inherit, because the settings file stands for them.
	Resolved []string `json:"resolved,omitempty"`
	// Dropped names those of them that it does not inherit even if the file is rewritten: Java ignored
	// them, or the file never needed them.
	Dropped []string `json:"dropped,omitempty"`
	// Logged is the command in logs/start.out when this one was saved. Another one there is newer.
	Logged string `json:"logged,omitempty"`
}

// Find returns the Java node that is running in home, or nil if there is none or the system has no
// /proc. An error may come with a partial process.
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
			continue // the process has exited or is exiting
		}
		args := splitNUL(line)
		if path, ok := homeOf(args, dir+"/cwd"); !ok || !sameDir(path, want) {
			continue
		}
		p, err := readProcess(dir, args)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH) {
			continue
		}
		return p, err
	}
	return nil, nil
}

func splitNUL(list []byte) []string {
	return strings.Split(string(bytes.TrimSuffix(list, []byte{0})), "\x00")
}

// homeOf returns the Nacos home in a command line, if it is that of a Java node.
func homeOf(args []string, dir string) (home string, ok bool) {
	if !strings.HasPrefix(filepath.Base(args[0]), "java") {
		return "", false
	}
	home = Command{Args: args, Dir: dir}.Java().SystemProperty("nacos.home")
	if home == "" || filepath.IsAbs(home) {
		return home, home != ""
	}
	return dir + "/" + home, true // not cleaned, because dir may be a link
}

func sameDir(name, resolved string) bool {
	path, err := filepath.EvalSymlinks(name)
	return err == nil && path == resolved
}

// readProcess reads a process from its directory in /proc.
func readProcess(dir string, args []string) (*Process, error) {
	pid, err := strconv.Atoi(filepath.Base(dir))
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	p := &Process{PID: pid, UID: ownerOf(info), Unit: Unit(pid), Command: Command{Args: args}, Partial: true}
	if p.UID != os.Geteuid() && os.Geteuid() != 0 {
		return p, nil // another user's environment is not readable
	}
	env, err := os.ReadFile(filepath.Join(dir, "environ"))
	if err != nil {
		return p, err
	}
	p.Command.Env = splitNUL(env)
	if env, err := os.ReadFile(filepath.Join(dir, "..", "1", "environ")); err == nil {
		p.InitEnv = splitNUL(env)
	}
	p.Command.Dir, err = os.Readlink(filepath.Join(dir, "cwd"))
	p.Partial = err != nil
	return p, err
}

// Unit returns the systemd service that a process belongs to, or "" if there is none.
func Unit(pid int) string {
	cgroups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "" // it has exited, or this is not Linux
	}
	return unitOf(string(cgroups))
}

func unitOf(cgroups string) string {
	for line := range strings.Lines(cgroups) {
		name := filepath.Base(strings.TrimSpace(line))
		if strings.HasSuffix(name, ".service") && strings.Contains(line, "/system.slice/") {
			return name
		}
	}
	return ""
}

// Java returns the command as a source of settings.
func (c Command) Java() settings.JavaCommand {
	return settings.JavaCommand{Args: c.Args, Env: c.Env, Dir: c.Dir}
}

func (c Command) isOn(key string) bool {
	return strings.EqualFold(c.Java().SystemProperty(key), "true")
}

// Embedded reports whether the node uses embedded storage rather than an external database.
func (c Command) Embedded() bool { return c.isOn("embeddedStorage") }

// Standalone reports whether the node runs in standalone mode.
func (c Command) Standalone() bool { return c.isOn("nacos.standalone") }

// FunctionMode returns nacos.functionMode: "naming", "config", or "" for both.
func (c Command) FunctionMode() string { return c.Java().SystemProperty("nacos.functionMode") }

// With returns a copy of the command with additional Java system properties.
func (c Command) With(properties ...string) Command {
	c.Args = slices.Insert(slices.Clone(c.Args), 1, properties...)
	return c
}

// commandFile holds the command of the replaced Java node, relative to the home.
const commandFile = "data/java-node.json"

// Save stores the command in home, for a rollback.
func (c Command) Save(home string) error {
	c.Logged = loggedCommand(home)
	data, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	name := filepath.Join(home, commandFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return files.WriteAtomic(name, data, 0o600) // the environment may contain passwords
}

// SaveFor is like [Command.Save], for the user that runs Java: a rollback runs as the owner of the file.
func (c Command) SaveFor(home string, uid int) error {
	if err := c.Save(home); err != nil || uid == os.Geteuid() {
		return err
	}
	return os.Lchown(filepath.Join(home, commandFile), uid, -1)
}

// LoadCommand returns the command stored by [Command.Save]. The error matches [fs.ErrNotExist] if
// none was stored.
func LoadCommand(home string) (c Command, err error) {
	name := filepath.Join(home, commandFile)
	data, err := os.ReadFile(name)
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(data, &c); err != nil {
		return c, fmt.Errorf("%s: %w", name, err)
	}
	if len(c.Args) == 0 {
		return c, fmt.Errorf("%s has no command", name)
	}
	return c, nil
}

// LastCommand returns the command of a Java node that has stopped: the stored one, unless Nacos's
// startup.sh has logged another since. The log has no environment.
func LastCommand(home string) (c Command, known bool) {
	c, err := LoadCommand(home)
	if err != nil {
		c = Command{Env: os.Environ(), Dir: home}
	}
	line := loggedCommand(home)
	args := append(strings.Fields(line), "nacos.nacos") // Nacos's shutdown.sh looks for it
	if path, ok := homeOf(args, home); ok && sameFile(path, home) && line != c.Logged {
		c.Args = args
	}
	return c, c.Args != nil
}

// loggedCommand returns the first line of logs/start.out.
func loggedCommand(home string) string {
	f, err := os.Open(outputFile(home))
	if err != nil {
		return ""
	}
	defer f.Close()
	line, _, _ := bufio.NewReaderSize(f, 64<<10).ReadLine()
	return string(line)
}

// DefaultCommand returns the command that Nacos's startup.sh would run, for a home without a stored
// command.
func DefaultCommand(home string, embedded bool) Command {
	java := "java"
	if dir := os.Getenv("JAVA_HOME"); dir != "" {
		java = filepath.Join(dir, "bin", "java")
	}
	args := []string{java}
	if embedded {
		args = append(args, "-DembeddedStorage=true")
	}
	args = append(args, "-server", "-Xms2g", "-Xmx2g", "-Xmn1g", "-Dnacos.member.list=",
		"-Dloader.path="+home+"/plugins/health,"+home+"/plugins/cmdb",
		"-Dnacos.home="+home, "-jar", home+"/target/nacos-server.jar", "--spring.config.additional-location=file:"+home+"/conf/",
		"--logging.config="+home+"/conf/nacos-logback.xml", "--server.max-http-header-size=524288", "nacos.nacos")
	return Command{Args: args, Env: os.Environ(), Dir: home}
}
