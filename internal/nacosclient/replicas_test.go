package nacosclient

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"testing"
)

// distro22 has the clients of a Nacos 2.2.3 node, which takes over a revision only together with a batch.
type distro22 struct {
	mu       sync.Mutex
	clients  map[string]clientData
	snapshot []clientData // if set, it is older than clients
}

func (d *distro22) send(_ string, request, response any) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	var r struct {
		DataOperation string
		DistroData    struct {
			DistroKey struct{ ResourceKey string }
			Content   []byte
		}
	}
	if err := convert(request, &r); err != nil {
		return err
	}
	id := r.DistroData.DistroKey.ResourceKey
	client, exists := d.clients[id]
	if !exists && r.DataOperation == "QUERY" {
		return nil
	}
	var result any = client
	switch r.DataOperation {
	case "SNAPSHOT":
		if d.snapshot == nil {
			d.snapshot = slices.Collect(maps.Values(d.clients))
		}
		result = map[string]any{"clientSyncDataList": d.snapshot}
	case "CHANGE":
		var next clientData
		if err := json.Unmarshal(r.DistroData.Content, &next); err != nil {
			return err
		}
		if len(next.Batches.Namespaces) == 0 {
			next.Attributes = d.clients[id].Attributes
		}
		d.clients[id] = next
	}
	content, _ := json.Marshal(result) // of plain data
	return convert(map[string]any{"distroData": map[string]any{"content": content}}, response)
}

func convert(from, to any) error {
	data, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(data, to)
}

func clientAt(id string, revision int64) clientData {
	d := clientData{ClientID: id}
	d.Attributes.ClientAttributes.Revision = revision
	return d
}

func TestRepairReplicas(t *testing.T) {
	const connection, heartbeats = "1_127.0.0.1_5000", "127.0.0.1:80#true"
	for name, tt := range map[string]struct {
		id                          string
		snapshot, original, replica int64
		wantReplica                 int64
		wantRepaired                int
	}{
		"equal":                       {connection, 2, 2, 2, 2, 0},
		"stale":                       {connection, 2, 2, 0, 2, 1},
		"a hash that is higher":       {heartbeats, -7, -7, 9, -7, 1},
		"changed after the snapshots": {connection, 1, 4, 3, 3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			own := &distro22{clients: map[string]clientData{tt.id: clientAt(tt.id, tt.original)}, snapshot: []clientData{clientAt(tt.id, tt.snapshot)}}
			other := &distro22{clients: map[string]clientData{tt.id: clientAt(tt.id, tt.replica)}}
			responsible := func(context.Context, string) (string, error) { return "own", nil }
			repaired, err := repairReplicas(t.Context(), map[string]distroNode{
				"own": {send: own.send, responsibleMember: responsible}, "other": {send: other.send, responsibleMember: responsible},
			})
			if err != nil || repaired != tt.wantRepaired {
				t.Errorf("repaired %d (%v), want %d", repaired, err, tt.wantRepaired)
			}
			if got := own.clients[tt.id].revision(); got != tt.original {
				t.Errorf("the original was overwritten with revision %d", got)
			}
			if got := other.clients[tt.id]; got.revision() != tt.wantReplica || len(got.Batches.Namespaces) > 0 {
				t.Errorf("the replica has revision %d and the batches %v, want %d and none", got.revision(), got.Batches.ServiceNames, tt.wantReplica)
			}
		})
	}
}

func TestHasStaleReplicas(t *testing.T) {
	for version, want := range map[string]bool{"2.1.1": false, "2.1.2": true, "2.2.0.1": true, "2.2.4": true, "2.3.0": false, "": false} {
		if got := HasStaleReplicas(version); got != want {
			t.Errorf("%q: got %t, want %t", version, got, want)
		}
	}
}
