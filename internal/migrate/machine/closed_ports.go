package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"nactor/internal/sys/files"
	"nactor/internal/sys/firewall"
)

// closedPortsFile exists whenever the rule may, so that a rerun and doctor find it, also without root.
const closedPortsFile = "data/firewall-rule.json"

// ClosedPorts is a firewall rule that keeps clients from the server of a home.
type ClosedPorts struct {
	Tool firewall.Tool `json:"tool"`
	Name string        `json:"name"`
	// InEffect is false if the rule is certainly gone, as after a reboot. Java's next start adds it again.
	InEffect bool `json:"-"`
	file     string
}

// closingMark ends the line in Java's startup.sh that adds the rule again after a reboot.
const closingMark = " # keeps clients out until nactor upgrade return has ended\n"

func setClosingLine(home, line string) error {
	dir := "bin"
	if StartsNactor(home) {
		dir = javaScripts
	}
	return setMarkedLine(filepath.Join(home, dir, startupScript), closingMark, line)
}

// ClosePorts adds a rule for a home. Until [OpenPorts], each start of Java restores it.
func ClosePorts(home string, tool firewall.Tool, rule firewall.Rule) error {
	data, err := json.Marshal(ClosedPorts{Tool: tool, Name: rule.Name})
	if err == nil {
		err = files.WriteAtomic(filepath.Join(home, closedPortsFile), data, 0o644)
	}
	if err != nil {
		return err
	}
	// The operator who removes the rule by hand removes the file too.
	file := strings.ReplaceAll(filepath.Join(home, closedPortsFile), "'", `'\''`)
	err = setClosingLine(home, fmt.Sprintf("[ ! -e '%s' ] || { %s; } || true", file, tool.AddLine(rule)))
	if err == nil {
		err = tool.Add(rule)
	}
	if err != nil {
		return errors.Join(err, OpenPorts(home))
	}
	return nil
}

// FindClosedPorts returns the rule of a home, or nil if it has none.
func FindClosedPorts(home string) *ClosedPorts {
	c := &ClosedPorts{file: filepath.Join(home, closedPortsFile)}
	data, err := os.ReadFile(c.file)
	if err != nil || json.Unmarshal(data, c) != nil {
		return nil
	}
	exists, err := c.Tool.Has(c.Name)
	c.InEffect = exists || err != nil
	return c
}

// RecordsClosedPorts reports whether a home should have a rule.
func RecordsClosedPorts(home string) bool {
	_, err := os.Stat(filepath.Join(home, closedPortsFile))
	return err == nil
}

// Intact reports whether the rule keeps clients out now. A flush can leave a rule that is InEffect empty.
func (c *ClosedPorts) Intact() bool { return c.InEffect && c.Tool.Intact(c.Name) == nil }

// OpenLine returns the shell commands that remove the rule.
func (c *ClosedPorts) OpenLine() string {
	if !c.InEffect {
		return fmt.Sprintf("rm %q", c.file)
	}
	return fmt.Sprintf("%s && rm %q", c.Tool.RemoveLine(c.Name), c.file)
}

// OpenPorts removes the rule of a home, if it has one.
func OpenPorts(home string) error {
	if c := FindClosedPorts(home); c != nil && c.InEffect {
		if err := c.Tool.Remove(c.Name); err != nil {
			return fmt.Errorf("remove the firewall rule that keeps clients out: %w. Run: %s", err, c.OpenLine())
		}
	}
	return errors.Join(os.RemoveAll(filepath.Join(home, closedPortsFile)), setClosingLine(home, ""))
}
