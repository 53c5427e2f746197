//go:build !linux

package localcluster

import "syscall"

// killWithParent returns nil, because only Linux can kill a child when its parent dies.
func killWithParent() *syscall.SysProcAttr { return nil }
