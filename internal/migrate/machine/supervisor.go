package machine

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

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

// RunCommand runs a shell command given by the operator.
func RunCommand(ctx context.Context, line string) error {
	if output, err := exec.CommandContext(ctx, "sh", "-c", line).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, output)
	}
	return nil
}
