//go:build !linux

package proctest

import "os/exec"

// StartChild starts a process; a test that is killed leaves it behind.
func StartChild(cmd *exec.Cmd) error { return cmd.Start() }
