package naming

import (
	"context"
	"net/netip"
	"strings"
	"time"
)

// Client identifies the connection over which a 2.x client registered an instance. Such an instance
// sends no heartbeats and lives as long as the connection. A Client is immutable and shared by all
// instances of the connection.
//
// The ID alone is not enough: a load balancer can connect to two nodes at once from the same port.
type Client struct {
	ID   string // connection ID, unique in its process: "<unix ms>_<client ip>_<client port>"
	Node string // the process that holds the connection; changes when a node restarts
}

// Addr returns the address in the connection ID, or the zero value.
func (c *Client) Addr() netip.Addr {
	_, rest, _ := strings.Cut(c.ID, "_")
	ip, _, _ := strings.Cut(rest, "_")
	addr, _ := netip.ParseAddr(ip)
	return addr
}

// ConnectionGrace is how long an instance outlives the process that held its connection, so that
// its client can register it over another. It equals the delete timeout for heartbeats. The slowest
// official client (Rust) reconnects after 21 s; Nacos waits 180 s.
const ConnectionGrace = 30 * time.Second

// Deadline returns when an instance that c registered by address expires. It returns false while
// the connection's process is alive: such an instance needs no timer.
func (c *Client) Deadline(clock *BeatClock, env Env) (Instant, bool) {
	if env.ProcessAlive == nil || env.ProcessAlive(c.Node) {
		return 0, false
	}
	if env.ProcessLost != nil {
		return max(clock.LastBeat(), env.ProcessLost(c.Node)).Add(ConnectionGrace), true
	}
	return clock.TimeoutStart().Add(ConnectionGrace), true
}

// Matches reports whether a request for connection id applies to an instance of c. An empty id
// matches any client.
func (c *Client) Matches(id string) bool { return id == "" || c != nil && c.ID == id }

// Same reports whether both are the same connection, or both are nil.
func (c *Client) Same(o *Client) bool {
	return c == o || c != nil && o != nil && *c == *o
}

// Compare orders clients by ID, then by process.
func (c *Client) Compare(o *Client) int {
	if c.ID == o.ID {
		return strings.Compare(c.Node, o.Node)
	}
	return strings.Compare(c.ID, o.ID)
}

// mirrorPrefix starts the client ID of instances mirrored from another registry.
const mirrorPrefix = "bridge_"

// MirrorClient returns the client under which the bridge in the given process registers the
// instances that it mirrors from another registry.
func MirrorClient(process string) *Client { return &Client{ID: mirrorPrefix + process, Node: process} }

// IsMirror reports whether c is a bridge's client, whose instances are mirrored. A mirrored
// instance is listed only while its address has no local registration, and takes over as soon as
// that registration ends.
func (c *Client) IsMirror() bool { return c != nil && strings.HasPrefix(c.ID, mirrorPrefix) }

// Unmirror returns the command that removes a mirrored instance, with the rest of its publication.
func Unmirror(in *Instance) Command {
	if in.Published() {
		return Publish{Publication: &Publication{Client: in.Client, Version: in.Version}}
	}
	return Deregister{Addr: in.Addr(), Ephemeral: true, Client: in.Client.ID}
}

// Connections is how a server with long-lived client connections reports them to the registry.
type Connections interface {
	// Connect adds a client. The caller must close the result when the connection ends.
	Connect(info ConnectionInfo) Connection
}

// ConnectionInfo describes a new connection.
type ConnectionInfo struct {
	ID    string         // see [Client]
	Addr  netip.AddrPort // the peer's address, which limits count against
	Agent string         // client version
	App   string
	// Declared is the IP address that the client declares, for lists only. It may be zero.
	Declared netip.Addr
	// Changed is called when a subscribed service changes or is removed, with the number of this node's
	// connections that subscribe to it. It must not block.
	Changed func(key Key, fanOut int)
	// Reset asks the client to reconnect, which makes it register everything again. It must not
	// block, and may be nil.
	Reset func()
	// Idle returns the time since the client last sent anything. It may be nil.
	Idle func() time.Duration
	// SlowRedo says that the SDK may take until [ConnectionGrace] after a reconnect to register again.
	SlowRedo bool
	// StaleRedo says that the SDK may then send values which its application has changed since. It needs Reset.
	StaleRedo bool
}

// Connection is a connected client. Its methods are safe for concurrent use.
type Connection interface {
	// Publish replaces the client's instances in a service. As in Nacos, a client has one
	// publication per service; a batch is one publication with several instances. The connection
	// takes ownership of the instances and keeps them registered while it is open. Errors are those
	// of [Registry.Do]. A rejected publication leaves the previous one in place.
	Publish(ctx context.Context, key Key, instances []*Instance) error
	// Withdraw deregisters the client's instances in a service. It is idempotent. named is the
	// address in the request, if any; see [Publish].
	Withdraw(ctx context.Context, key Key, named *Addr) error
	// Publishes reports whether this node lists instances of the connection in a service.
	Publishes(key Key) bool
	// Subscribe starts calling Changed for a service. clusters is the client's filter, verbatim.
	Subscribe(key Key, clusters string)
	// Unsubscribe ends a subscription.
	Unsubscribe(key Key)
	// Close removes the client. It does not block; the instances are deregistered shortly
	// afterwards, unless the client seems to be reconnecting.
	Close()
	// Eject is Close for a client that has stopped responding. Its instances' events say so.
	Eject()
	// Detach is Close for a client that was asked to reconnect. Its instances stay for
	// [ConnectionGrace], or until it registers them over the new connection.
	Detach()
}
