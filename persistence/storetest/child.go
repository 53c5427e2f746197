package storetest

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"testing"

	"nactor/test/harness/leaktest"
)

const (
	childEnv    = "NACTOR_PERSISTENCE_TEST_CHILD"
	childDirEnv = "NACTOR_PERSISTENCE_TEST_DIR"
)

// RunChild is a TestMain body. It runs the package's tests or, in a subprocess started by [Child],
// the named function of children.
func RunChild(m *testing.M, children map[string]func(dir string)) {
	if child := os.Getenv(childEnv); child != "" {
		go func() { // exit when the parent test does
			_, _ = io.Copy(io.Discard, os.Stdin)
			os.Exit(2)
		}()
		children[child](os.Getenv(childDirEnv))
		return
	}
	leaktest.Main(m)
}

// Child runs the test binary as a subprocess in the named role, and returns a scanner of its
// output.
func Child(t *testing.T, name, dir string) (*exec.Cmd, *bufio.Scanner) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+name, childDirEnv+"="+dir)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		if cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
	return cmd, bufio.NewScanner(out)
}
