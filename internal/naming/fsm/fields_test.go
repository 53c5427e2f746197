package fsm

import (
	"testing"

	"nactor/internal/naming"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	fieldtest.Encodes(t, func(in *naming.Instance) any {
		return flatten(&naming.View{Instances: []*naming.Instance{in}})
	}, "ID", "Ephemeral", "Precedence", "Client")
}
