package bridge

import (
	"maps"
	"slices"
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	t.Run("sameCopy", func(t *testing.T) {
		fieldtest.Compares(t, sameCopy, "Ephemeral", "Precedence", "Client")
	})
	t.Run("copy", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			return withInstanceFields(in, nil, nil)
		}, "Ephemeral", "Precedence", "Client")
	})
	t.Run("merge", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			names := slices.Collect(maps.Keys(instanceFields(in)))
			return withInstanceFields(new(naming.Instance), in, names)
		}, fieldtest.NonAttributes...)
	})
	t.Run("instanceFields", func(t *testing.T) {
		fieldtest.Encodes(t, func(in *naming.Instance) any {
			return instanceFields(in)
		}, fieldtest.NonAttributes...)
	})
}
