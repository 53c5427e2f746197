//go:build full && linux

package boot

import (
	"log"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"nactor/test/harness/proctest"
)

// machinesCgroup is set by isolate.sh.
var machinesCgroup = os.Getenv("MACHINES_CGROUP")

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "java" {
		beJava()
	}
	if machinesCgroup == "" {
		log.Fatal(syscall.Exec("./isolate.sh", append([]string{"./isolate.sh"}, os.Args...), os.Environ()))
	}
	syscall.Umask(0o022) // the machines have other users
	os.Exit(proctest.Run(m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
