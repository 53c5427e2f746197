//go:build ci || full

package rolling

import (
	"os"
	"testing"

	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

func TestMain(m *testing.M) {
	javatest.BeJava()
	os.Exit(proctest.Run(m))
}
