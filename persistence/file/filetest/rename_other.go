//go:build !linux

package filetest

import "testing"

// ExpectDurableRename only runs f: the check needs Linux.
func ExpectDurableRename(_ testing.TB, _ string, f func()) { f() }
