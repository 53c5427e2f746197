package nacosclient

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"nactor/internal/naming"
)

func TestRegistrations(t *testing.T) {
	decode := func(text string) (c clientData) {
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			t.Fatal(err)
		}
		return c
	}
	node := &distro22{
		snapshot: []clientData{decode(`{"clientId": "1_127.0.0.1_5", "namespaces": ["public"], "groupNames": ["g"], "serviceNames": ["single"],
			"instancePublishInfos": [{"ip": "127.0.0.1", "port": 1, "extendDatum": {"customInstanceId": "a", "publishInstanceWeight": 2.0, "publishInstanceEnable": false, "v": "1"}}],
			"batchInstanceData": {"namespaces": ["public"], "groupNames": ["g"], "serviceNames": ["batch"], "batchInstancePublishInfos": [
				{"instancePublishInfos": [{"ip": "127.0.0.1", "port": 2, "extendDatum": {}}, {"ip": "127.0.0.1", "port": 3, "extendDatum": {}}]}]}}`)},
		clients: map[string]clientData{"127.0.0.1:4#false": decode(`{"namespaces": ["public"], "groupNames": ["g"], "serviceNames": ["persistent"],
			"instancePublishInfos": [{"ip": "127.0.0.1", "port": 4, "extendDatum": {}}]}`)},
	}
	all, ephemeralErr := distroNode{send: node.send}.ephemeralRegistrations(t.Context())
	persistent, err := distroNode{send: node.send}.persistentRegistrations(t.Context(), []*naming.Instance{{IP: "127.0.0.1", Port: 4}, {IP: "127.0.0.1", Port: 5}})
	if err := errors.Join(ephemeralErr, err); err != nil {
		t.Fatal(err)
	}
	maps.Copy(all, persistent)
	var got []string
	for key, instances := range all {
		for _, in := range instances {
			got = append(got, fmt.Sprintf("%s %d %g %t %v", key.Name, in.Port, in.Weight, in.Enabled, in.Metadata))
		}
	}
	slices.Sort(got)
	if want := []string{"batch 2 1 true []", "batch 3 1 true []", "persistent 4 1 true []", "single 1 2 false [{v 1}]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A snapshot without gRPC clients is complete only in some versions.
func TestClientsThatTheSnapshotOmits(t *testing.T) {
	const heartbeats, connection, gone = "127.0.0.1:1#true", "1_127.0.0.1_2", "1_127.0.0.1_3"
	for _, tt := range []struct{ version, listPath, want string }{
		{"2.5.5", "/v2/ns/client/list", heartbeats + connection},
		{"3.3.0", "/v3/admin/ns/client/list", heartbeats + connection},
		{"2.5.5", "", "an error"},
		{"3.3.0", "", "an error"},
		{"2.5.4", "", heartbeats},
		{"3.2.4", "", heartbeats},
	} {
		c := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch strings.TrimPrefix(r.URL.Path, "/nacos") {
			case "/v1/console/server/state":
				fmt.Fprintf(w, `{"version":%q}`, tt.version)
			case tt.listPath:
				fmt.Fprintf(w, `{"data":[%q,%q,%q,"127.0.0.1:4#false"]}`, heartbeats, gone, connection)
			default:
				w.WriteHeader(http.StatusForbidden)
			}
		})
		java := &distro22{snapshot: []clientData{clientAt(heartbeats, 0)}, clients: map[string]clientData{}}
		for _, id := range []string{heartbeats, connection, "127.0.0.1:4#false"} {
			java.clients[id] = clientAt(id, 0)
		}
		node := distroNode{send: java.send, connectionIDs: c.connectionIDs}
		clients, err := node.ephemeralClients(t.Context(), func(string) bool { return true })
		var got string
		for _, client := range clients {
			got += client.ClientID
		}
		if err != nil {
			got = "an error"
		}
		if got != tt.want {
			t.Errorf("%+v: got %q, %v", tt, got, err)
		}
	}
}
