package machine

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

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
	// Owner names the node's own unit or supervisor's program, if it had one.
	Owner string `json:"owner,omitempty"`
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

// WithToolOptions is like [Command.With], but passes the flags as [SetJavaFlags] does.
func (c Command) WithToolOptions(flags ...string) Command {
	const prefix = "JAVA_TOOL_OPTIONS="
	variable := prefix
	if i := slices.IndexFunc(c.Env, func(v string) bool { return strings.HasPrefix(v, prefix) }); i >= 0 {
		variable = c.Env[i]
	}
	if added := strings.Join(flags, " "); !strings.Contains(variable, added) {
		c.Env = append(slices.Clone(c.Env), variable+" "+added) // the last one counts
	}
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
