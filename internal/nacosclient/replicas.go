package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// Nacos 2.1.2 to 2.2.x update the revision of a replicated client only if the client has a batch
// registration. Any other replica that is created before its client has registered everything fails each
// Distro verification. It expires after three minutes: its instances are missing on that node until the
// next verification, and their overrides are deleted a minute later. When all clients reconnect at once,
// that hits many of them.

// HasStaleReplicas reports whether a version of Nacos needs [RepairReplicas].
func HasStaleReplicas(version string) bool {
	v := naming.ParseNacosVersion(version)
	return v.Before(2, 3) && !v.Less(naming.NacosVersion{Major: 2, Minor: 1, Patch: 2})
}

// RepairReplicas gives each replica of a client the revision of the original, and returns how many
// differed. members has a client for each node, by its address in the member list. It changes no instance.
func RepairReplicas(ctx context.Context, members map[string]*Client) (repaired int, err error) {
	nodes := map[string]distroNode{}
	for member, c := range members {
		conn, err := c.DialMember(ctx)
		if err != nil {
			return 0, err
		}
		defer conn.Close()
		nodes[member] = conn.distro()
	}
	return repairReplicas(ctx, nodes)
}

func repairReplicas(ctx context.Context, nodes map[string]distroNode) (repaired int, err error) {
	revisions := map[string]map[string]int64{} // by client ID and member
	for member, node := range nodes {
		clients, err := node.snapshot()
		if err != nil {
			return 0, fmt.Errorf("read the clients of %s: %w", member, err)
		}
		for _, client := range clients {
			if revisions[client.ClientID] == nil {
				revisions[client.ClientID] = map[string]int64{}
			}
			revisions[client.ClientID][member] = client.revision()
		}
	}
	type outcome struct {
		repaired int
		err      error // which must not keep the other clients from their repair
	}
	repair := func(ctx context.Context, id string) (outcome, error) {
		n, err := repairClient(ctx, nodes, id, revisions[id])
		return outcome{n, err}, nil
	}
	for o := range inOrder(ctx, listConcurrency, maps.Keys(revisions), repair) {
		repaired += o.repaired
		err = cmp.Or(err, o.err)
	}
	return repaired, err
}

func repairClient(ctx context.Context, nodes map[string]distroNode, id string, revisions map[string]int64) (repaired int, err error) {
	members := slices.Collect(maps.Keys(revisions))
	// A connection counts its changes, so its own node has the highest revision.
	origin := slices.MaxFunc(members, func(a, b string) int { return cmp.Compare(revisions[a], revisions[b]) })
	if !slices.ContainsFunc(members, func(m string) bool { return revisions[m] != revisions[origin] }) {
		return 0, nil
	}
	address, sendsHeartbeats := strings.CutSuffix(id, heartbeatClient)
	if sendsHeartbeats { // its revision is a hash
		if origin, err = nodes[origin].responsibleMember(ctx, address); err != nil {
			return 0, err
		}
		if _, known := nodes[origin]; !known {
			return 0, fmt.Errorf("the client %s belongs to %s, which is not a running member", id, origin)
		}
	}
	for _, member := range members {
		if member == origin || revisions[member] == revisions[origin] {
			continue
		}
		// The snapshots may be seconds apart, so both sides are read again: in this order, the original never
		// seems to lag. Nacos replicates a later change after a second, and so after this write.
		var original, replica clientData
		hasOriginal, originalErr := nodes[origin].read("QUERY", id, &original)
		hasReplica, replicaErr := nodes[member].read("QUERY", id, &replica)
		if err := errors.Join(originalErr, replicaErr); err != nil {
			return repaired, fmt.Errorf("read the client %s: %w", id, err)
		}
		stale := replica.revision() < original.revision() || (sendsHeartbeats && replica.revision() != original.revision())
		if !hasOriginal || !hasReplica || !stale {
			continue
		}
		if err := nodes[member].replace(original); err != nil {
			return repaired, fmt.Errorf("write the client %s to %s: %w", id, member, err)
		}
		repaired++
	}
	return repaired, nil
}

// MemberAddress returns the address under which a node is in the member list.
func (c *Client) MemberAddress(ctx context.Context) (string, error) {
	var response struct{ Data struct{ Address string } }
	err := c.getJSON(ctx, "/v1/core/cluster/self", nil, &response)
	return response.Data.Address, err
}

// responsibleMember returns the node that gets the heartbeats of an ip:port.
func (c *Client) responsibleMember(ctx context.Context, address string) (string, error) {
	colon := strings.LastIndex(address, ":")
	body, err := c.Get(ctx, "/v1/ns/operator/distro/client", url.Values{"ip": {address[:max(colon, 0)]}, "port": {address[colon+1:]}})
	if err != nil {
		return "", err
	}
	var response struct{ ResponsibleServer string }
	err = json.Unmarshal(body, &response)
	return response.ResponsibleServer, err
}

// clientData is what Distro replicates of a client.
type clientData struct {
	ClientID   string `json:"clientId"`
	Attributes struct {
		ClientAttributes struct {
			Revision int64 `json:"revision"`
		} `json:"clientAttributes"`
	} `json:"attributes"`
	Namespaces   json.RawMessage `json:"namespaces"`
	GroupNames   json.RawMessage `json:"groupNames"`
	ServiceNames json.RawMessage `json:"serviceNames"`
	Instances    json.RawMessage `json:"instancePublishInfos"`
	Batches      struct {
		Namespaces   []string          `json:"namespaces"`
		GroupNames   []string          `json:"groupNames"`
		ServiceNames []string          `json:"serviceNames"`
		Instances    []json.RawMessage `json:"batchInstancePublishInfos"`
	} `json:"batchInstanceData"`
}

func (d clientData) revision() int64 { return d.Attributes.ClientAttributes.Revision }

// withEmptyBatch returns the client with a batch in a service that no application uses.
func (d clientData) withEmptyBatch() clientData {
	// A client that sends heartbeats has no batches, and takes this one for an offline instance.
	const batch = `{"instancePublishInfos":[],"ip":"127.0.0.1","port":1,"cluster":"DEFAULT","extendDatum":{"publishInstanceEnable":false}}`
	b := &d.Batches
	b.Namespaces = append(b.Namespaces, naming.DefaultNamespace)
	b.GroupNames = append(b.GroupNames, "NACTOR")
	b.ServiceNames = append(b.ServiceNames, "rollback")
	b.Instances = append(b.Instances, json.RawMessage(batch))
	return d
}

// distroNode is a node of a Nacos cluster.
type distroNode struct {
	send              func(kind string, request, response any) error // to the port on which it replicates
	responsibleMember func(ctx context.Context, address string) (string, error)
	connectionIDs     func(context.Context) ([]string, error)
}

func (c *Conn) distro() distroNode {
	return distroNode{c.Request, c.client.responsibleMember, c.client.connectionIDs}
}

func (n distroNode) request(operation, id string, content []byte) ([]byte, error) {
	key := map[string]string{"resourceKey": id, "resourceType": "Nacos:Naming:v2:ClientData"}
	var response struct {
		ErrorCode  int // a failure leaves the result code alone
		Message    string
		DistroData struct{ Content []byte }
	}
	err := n.send("DistroDataRequest", map[string]any{
		"dataOperation": operation,
		"distroData":    map[string]any{"distroKey": key, "type": operation, "content": content},
	}, &response)
	if err == nil && response.ErrorCode != 0 {
		err = &responseError{response.ErrorCode, response.Message}
	}
	return response.DistroData.Content, err
}

func (n distroNode) read(operation, id string, value any) (found bool, err error) {
	content, err := n.request(operation, id, nil)
	if err != nil || len(content) == 0 {
		return false, err
	}
	return true, json.Unmarshal(content, value)
}

// snapshot returns the ephemeral clients. Some versions omit a part: see [distroNode.ephemeralClients].
func (n distroNode) snapshot() ([]clientData, error) {
	var snapshot struct{ ClientSyncDataList []clientData }
	_, err := n.read("SNAPSHOT", "", &snapshot)
	return snapshot.ClientSyncDataList, err
}

// replace writes a replica with a batch, which sets its revision, and then without.
func (n distroNode) replace(client clientData) error {
	write := func(d clientData) error {
		content, err := json.Marshal(d)
		if err == nil {
			_, err = n.request("CHANGE", d.ClientID, content)
		}
		return err
	}
	return errors.Join(write(client.withEmptyBatch()), write(client)) // the second also after a timeout of the first
}
