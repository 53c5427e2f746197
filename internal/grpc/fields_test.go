package grpc

import (
	"encoding/json"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
		var sent instance
		if err := json.Unmarshal(wire.AppendInstance(nil, naming.Key{}, in, in.Healthy), &sent); err != nil {
			t.Fatal(err)
		}
		parsed, err := sent.toInstance(in.Ephemeral)
		if err != nil {
			t.Fatal(err)
		}
		return parsed
	}, "Precedence", "Client")
}
