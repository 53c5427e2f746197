package nacosclient

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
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
	all, ephemeralErr := distroNode{send: node.send}.ephemeralRegistrations()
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
