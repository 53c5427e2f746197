package http

import (
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
	fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
		r := handlerRig(t)
		if a := r.send(post, "/v1/ns/instance", nacosclient.InstanceParams(key, in, true).Encode()); a.code != 200 {
			t.Fatalf("register: %v", a)
		}
		return r.View(key).Instances[0]
	}, "ID", "Precedence", "Client")
}
