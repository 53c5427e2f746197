//go:build !linux

package proctest

import "os/exec"

// StartChild starts a process. On this platform it keeps running if the test process is killed.
func StartChild(cmd *exec.Cmd) error { return cmd.Start() }
