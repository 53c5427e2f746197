package machine

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"nactor/test/harness/tier"
)

// As the watchdog, the test binary creates the file that its job names.
func TestMain(m *testing.M) {
	if !slices.Equal(os.Args[1:], []string{"upgrade", "watchdog"}) {
		os.Exit(m.Run())
	}
	if name, err := io.ReadAll(os.Stdin); err != nil || os.WriteFile(string(name), nil, 0o644) != nil {
		os.Exit(1)
	}
}

func TestWatchdogRunsUnlessCanceled(t *testing.T) {
	tier.CI(t)
	for _, run := range []bool{true, false} {
		name := filepath.Join(t.TempDir(), "ran")
		release, err := StartWatchdog([]byte(name))
		if err == nil {
			err = release(run)
		}
		if err != nil || exists(name) != run {
			t.Errorf("should run: %t; has run: %t; %v", run, exists(name), err)
		}
	}
}
