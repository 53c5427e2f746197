package machine

import (
	"archive/zip"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// CheckFiles returns an error if the program or the jar of a Java node's command is gone.
func (c Command) CheckFiles() error {
	program := c.Args[0]
	if filepath.Base(program) != program {
		program = c.inDir(program)
	}
	if _, err := exec.LookPath(program); err != nil {
		return fmt.Errorf("install Java again: %w", err)
	}
	if jar := c.jarFile(); jar != "" {
		if _, err := os.Stat(jar); err != nil {
			return fmt.Errorf("put the jar of Nacos back: %w", err)
		}
	}
	return nil
}

// CheckStartsEmpty returns an error if the jar of a command is a release that does not start with
// empty embedded storage.
func (c Command) CheckStartsEmpty() error {
	version := c.jarVersion()
	if v := naming.ParseNacosVersion(version); v.Major == 1 && v.Minor == 4 && v.Patch >= 6 {
		return fmt.Errorf("release %s of Nacos does not start with empty embedded storage: replace %s with that of Nacos 1.4.5",
			version, c.jarFile())
	}
	return nil
}

// CheckCanLead returns an error if the jar of a command is a release that cannot run beside Nactor.
func (c Command) CheckCanLead() error {
	if version := c.jarVersion(); naming.ParseNacosVersion(version).AtLeast(2, 1) {
		return fmt.Errorf("%s is Nacos %s, which cannot return node by node: see docs/migration.md#roll-back-to-nacos", c.jarFile(), version)
	}
	return nil
}

// jarVersion returns the release of Nacos in the jar of a command, or "" if it is unknown.
func (c Command) jarVersion() string {
	jar, err := zip.OpenReader(c.jarFile())
	if err != nil {
		return ""
	}
	defer jar.Close()
	for _, f := range jar.File {
		name, found := strings.CutPrefix(f.Name, "BOOT-INF/lib/nacos-config-")
		if found && naming.ParseNacosVersion(name).Major > 0 { // not nacos-config-plugin
			return strings.TrimSuffix(name, ".jar")
		}
	}
	return ""
}

// CheckDateFormat returns an error if the node would report the times in its embedded storage in a custom
// format. A rollback tells the writes of clients from old data by those times.
func (c Command) CheckDateFormat(home string) error {
	const key = "spring.jackson.date-format"
	if from := c.Java().SourceOf(home, key); from != "" {
		return fmt.Errorf("configs cannot be copied to it with %s, from %s: remove that until the rollback is done; "+
			"Java's flags and environment are in %s", key, from, commandFile)
	}
	return nil
}

// jarFile returns "" if the command has no -jar.
func (c Command) jarFile() string {
	if i := slices.Index(c.Args, "-jar"); i >= 0 {
		for _, arg := range c.Args[i+1:] {
			if !strings.HasPrefix(arg, "-") && strings.HasSuffix(arg, ".jar") { // options may come first
				return c.inDir(arg)
			}
		}
	}
	return ""
}

func (c Command) inDir(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.Dir, name)
}
