package nacosclient

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/naming"
)

// Every API of Nacos 2.x applies an operator's override to an instance. Only the replication between its
// nodes carries what the application has registered.

// Registrations are instances as their applications have registered them, by service.
type Registrations map[naming.Key][]*naming.Instance

// DialMember is [Client.Dial] for the port on which the nodes replicate.
func (c *Client) DialMember(ctx context.Context) (*Conn, error) {
	return c.Dial(ctx, DialOptions{ClientVersion: "Nactor", asMember: true})
}

// memberDialTimeout is short, because a firewall may drop the connection.
const memberDialTimeout = 3 * time.Second

func (c *Client) asMember(ctx context.Context, use func(distroNode) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(memberDialTimeout, cancel)
	conn, err := c.DialMember(ctx)
	giveUp.Stop()
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn.distro())
}

// EphemeralRegistrations returns all ephemeral instances. It needs a connection from [Client.DialMember].
func (c *Conn) EphemeralRegistrations() (Registrations, error) {
	return c.distro().ephemeralRegistrations(c.ctx)
}

// Registered is like [SyncAPI.Registered], but has batches in all versions. It needs a connection from [Client.DialMember].
func (c *Conn) Registered(selected func(id string) bool) (Registered, error) {
	clients, err := c.distro().ephemeralClients(c.ctx, selected)
	if err != nil {
		return nil, err
	}
	all := Registered{}
	for _, client := range clients {
		own, err := registrationsOf([]clientData{client})
		if err != nil {
			return nil, err
		}
		for key, instances := range own {
			for _, in := range instances {
				all.add(key, in.Addr(), client.ClientID)
			}
		}
	}
	return all, nil
}

// PersistentRegistrations returns the persistent instances at the addresses of some, at one request for each.
// It needs a connection from [Client.DialMember].
func (c *Conn) PersistentRegistrations(ctx context.Context, at []*naming.Instance) (Registrations, error) {
	return c.distro().persistentRegistrations(ctx, at)
}

func (n distroNode) ephemeralRegistrations(ctx context.Context) (Registrations, error) {
	clients, err := n.ephemeralClients(ctx, func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	return registrationsOf(clients)
}

// ephemeralClients returns the selected clients. The snapshots of Nacos 2.5.5 and 3.3 omit all gRPC
// clients, so those are queried one by one.
func (n distroNode) ephemeralClients(ctx context.Context, selected func(id string) bool) ([]clientData, error) {
	clients, err := n.snapshot()
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(clients, func(c clientData) bool { return hasConnection(c.ClientID) }) {
		ids, err := n.connectionIDs(ctx)
		if err != nil {
			return nil, err
		}
		omitted, err := n.query(ctx, slices.DeleteFunc(ids, func(id string) bool { return !selected(id) }))
		if err != nil {
			return nil, err
		}
		clients = append(clients, omitted...)
	}
	return slices.DeleteFunc(clients, func(c clientData) bool { return !selected(c.ClientID) }), nil
}

// queryConcurrency is high, because Nacos serves a query from memory, and all queries share a connection.
const queryConcurrency = 64

// query returns those of some clients that still exist.
func (n distroNode) query(ctx context.Context, ids []string) (clients []clientData, err error) {
	read := func(_ context.Context, id string) (client *clientData, err error) {
		if _, err := n.read("QUERY", id, &client); err != nil {
			return nil, fmt.Errorf("read the client %s: %w", id, err)
		}
		return client, nil
	}
	for client, err := range inOrder(ctx, queryConcurrency, slices.Values(ids), read) {
		if err != nil {
			return nil, err
		}
		if client != nil {
			clients = append(clients, *client)
		}
	}
	return clients, nil
}

func (n distroNode) persistentRegistrations(ctx context.Context, at []*naming.Instance) (Registrations, error) {
	ids := map[string]bool{}
	for _, in := range at {
		ids[persistentClientID(in.Addr())] = true
	}
	clients, err := n.query(ctx, slices.Collect(maps.Keys(ids)))
	if err != nil {
		return nil, err
	}
	return registrationsOf(clients)
}

func registrationsOf(clients []clientData) (Registrations, error) {
	all := Registrations{}
	for _, client := range clients {
		if err := all.add(client); err != nil {
			return nil, fmt.Errorf("decode the client %s: %w", client.ClientID, err)
		}
	}
	return all, nil
}

func (r Registrations) add(client clientData) error {
	var namespaces, groups, names []string
	var singles []publishInfo
	for raw, into := range map[*json.RawMessage]any{
		&client.Namespaces: &namespaces, &client.GroupNames: &groups, &client.ServiceNames: &names, &client.Instances: &singles,
	} {
		if len(*raw) == 0 {
			continue
		}
		if err := json.Unmarshal(*raw, into); err != nil {
			return err
		}
	}
	entries := slices.Collect(slices.Chunk(singles, 1))
	for _, raw := range client.Batches.Instances {
		var batch struct{ InstancePublishInfos []publishInfo }
		if err := json.Unmarshal(raw, &batch); err != nil {
			return err
		}
		entries = append(entries, batch.InstancePublishInfos)
	}
	namespaces = append(namespaces, client.Batches.Namespaces...)
	groups = append(groups, client.Batches.GroupNames...)
	names = append(names, client.Batches.ServiceNames...)
	if n := len(entries); len(namespaces) != n || len(groups) != n || len(names) != n {
		return fmt.Errorf("it has %d registrations for %d services", n, len(names))
	}
	for i, infos := range entries {
		key := naming.Key{Namespace: namespaces[i], Group: groups[i], Name: names[i]}
		for _, info := range infos {
			in := info.instance()
			if strings.HasSuffix(client.ClientID, heartbeatClient) {
				in.Precedence = naming.ByHeartbeat
			}
			r[key] = append(r[key], in)
		}
	}
	return nil
}

// publishInfo is a registration as Nacos stores it.
type publishInfo struct {
	IP, Cluster string
	Port        int
	ExtendDatum map[string]any // the metadata, and the fields that differ from their defaults
}

func (p publishInfo) instance() *naming.Instance {
	in := &naming.Instance{IP: p.IP, Port: p.Port, Cluster: p.Cluster, Weight: 1, Enabled: true}
	metadata := map[string]string{}
	for key, value := range p.ExtendDatum {
		switch key {
		case "customInstanceId":
		case "publishInstanceWeight":
			in.Weight, _ = value.(float64)
		case "publishInstanceEnable":
			in.Enabled = value != false
		default:
			metadata[key], _ = value.(string)
		}
	}
	in.Metadata = naming.MetadataOf(metadata)
	return in
}
