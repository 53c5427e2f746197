package faults

import (
	"os"
	"testing"

	"nactor/test/proctest"
)

func TestMain(m *testing.M) {
	os.Exit(func() int {
		code := proctest.Run(m)
		results.print(os.Stdout)
		return code
	}())
}

// long marks a test of the long tier that mostly waits, and so runs beside others.
func long(t *testing.T) {
	t.Helper()
	proctest.Long(t)
	t.Parallel()
}
