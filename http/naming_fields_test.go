package http

import (
	"net/url"
	"strings"
	"testing"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/test/harness/fieldtest"
)

func TestInstanceFields(t *testing.T) {
	key := naming.Key{Namespace: "public", Group: "g", Name: "s"}
	t.Run("registration", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			r := handlerRig(t)
			if a := r.send(post, "/v1/ns/instance", nacosclient.InstanceParams(key, in, true).Encode()); a.code != 200 {
				t.Fatalf("register: %v", a)
			}
			return r.View(key).Instances[0]
		}, "ID", "Precedence", "Client")
	})
	t.Run("heartbeat", func(t *testing.T) {
		fieldtest.Copies(t, func(in *naming.Instance) *naming.Instance {
			in.Ephemeral = true
			beat := strings.Replace(string(wire.AppendInstance(nil, key, in, true)), "clusterName", "cluster", 1)
			r := handlerRig(t)
			if a := r.send(put, "/v1/ns/instance/beat", url.Values{"serviceName": {key.Grouped()}, "beat": {beat}}.Encode()); a.code != 200 {
				t.Fatalf("heartbeat: %v", a)
			}
			return r.View(key).Instances[0]
		}, "ID", "Enabled", "Healthy", "Ephemeral", "Precedence", "Client")
	})
}
