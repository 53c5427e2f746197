package guard

import (
	"testing"
	"time"

	"nactor/test/harness/leaktest"
	"nactor/test/harness/proctest"
)

func TestMain(m *testing.M) {
	leaktest.Main(m, func() {
		for _, n := range started {
			n.stop()
		}
	})
}

func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	proctest.Eventually(t, time.Minute, what, ok)
}
