package recovery_test

import (
	"testing"

	"nactor/naming/namingtest"
)

func TestImports(t *testing.T) {
	namingtest.Imports(t, "nactor/auth", "nactor/configs", "nactor/files", "nactor/naming", "nactor/persistence")
}
