package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"nactor/cmd/nactor/exit"
	"nactor/test/harness/proctest"
)

func TestNewPasswordIsConfirmed(t *testing.T) {
	for _, tt := range []struct {
		typed string
		code  int
	}{{"a good one\na good one\n", exit.OK}, {"a good one\na god one\n", exit.Usage}} {
		ptmx, tty := openTerminal(t)
		if _, err := ptmx.WriteString(tt.typed); err != nil {
			t.Fatal(err)
		}
		var cmd cobra.Command
		var prompts strings.Builder
		cmd.SetIn(tty)
		cmd.SetErr(&prompts)
		password, err := ReadNewPassword(&cmd, "Password: ")
		if exit.Code(err) != tt.code || password != "a good one" || prompts.String() != "Password: \nConfirm password: \n" {
			t.Errorf("%q: %q, %v, prompts %q", tt.typed, password, err, prompts.String())
		}
	}
}

// openTerminal returns both ends of a new pseudo-terminal.
func openTerminal(t *testing.T) (ptmx, tty *os.File) {
	t.Helper()
	open := func(name string) *os.File {
		f, err := os.OpenFile(name, os.O_RDWR|unix.O_NOCTTY, 0)
		proctest.Require(t, err)
		t.Cleanup(func() { f.Close() })
		return f
	}
	ptmx = open("/dev/ptmx")
	number, err := unix.IoctlGetInt(int(ptmx.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(ptmx.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	return ptmx, open(fmt.Sprintf("/dev/pts/%d", number))
}
