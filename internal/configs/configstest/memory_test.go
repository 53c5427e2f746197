package configstest

import (
	"testing"

	"nactor/internal/configs"
)

func TestMemory(t *testing.T) {
	m := &Memory{}
	TestStore(t, func() (configs.Store, func()) { return m, func() {} })
}
