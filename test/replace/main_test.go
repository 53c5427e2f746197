//go:build ci || full

package replace

import (
	"os"
	"testing"

	"nactor/test/javatest"
	"nactor/test/proctest"
)

func TestMain(m *testing.M) {
	javatest.BeJava()
	os.Exit(proctest.Run(m))
}
