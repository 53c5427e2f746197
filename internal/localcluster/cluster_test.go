package localcluster

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// TestMain lets the test binary act as a server that fails at startup.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "server" {
		fmt.Fprintln(os.Stderr, "cannot start with", os.Args[2:])
		os.Exit(3)
	}
	os.Exit(m.Run())
}

func TestFailedStartShowsTheOutput(t *testing.T) {
	addr := fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t))
	c, err := New(os.Args[0], t.TempDir(), []string{addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Kill()
	err = c.Start(t.Context(), "--extra")
	for _, want := range []string{addr + " exited before it was ready", "cannot start with", c.Nodes[0].Home, "--extra"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
