//go:build (ci || full) && linux

package faults

import (
	"os"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

func TestMain(m *testing.M) {
	os.Exit(func() int {
		code := proctest.Run(m)
		results.print(os.Stdout)
		return code
	}())
}

// long marks a long-tier test that mostly waits, and so runs in parallel with others.
func long(t *testing.T) {
	t.Helper()
	tier.Full(t)
	t.Parallel()
}
