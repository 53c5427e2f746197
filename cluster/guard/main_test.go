package guard

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"nactor/test/proctest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	for _, n := range started {
		n.stop()
	}
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, ok)
}
