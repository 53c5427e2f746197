package naming

import "strings"

// MaxWeight is the largest weight that Nacos accepts.
const MaxWeight = 10000.0

// Addr identifies an instance within a service. Nacos keys instance metadata the same way, by
// "ip:port:cluster".
type Addr struct {
	IP      string
	Port    int
	Cluster string
}

// Instance is an instance as readers see it: the client's registration with the operator's
// [Override] applied. Immutable.
type Instance struct {
	ID         string // chosen by the client, usually empty; readers see [Instance.AppendID]
	IP         string
	Port       int
	Cluster    string
	Weight     float64
	Enabled    bool
	Healthy    bool
	Unsaved    bool // of a persistent instance in a replica: the store has the opposite of Healthy
	Ephemeral  bool
	Late       bool // see the health state [Late]
	Precedence Precedence
	Ordinal    uint16 // 1-based position in its [Publication]; 0 if it was registered by address
	Metadata   Metadata

	// EditedOffline marks a registration that was enabled until an operator edited it in 1.x, so
	// that 2.0 can undo the edit.
	EditedOffline bool

	// Registered is the client's original registration if an override is applied, and nil
	// otherwise. Its Healthy field is meaningless.
	Registered *Instance

	// Client is the connection that registered an ephemeral instance. It is nil if the instance
	// sends heartbeats or is persistent.
	Client *Client

	// Clock records the heartbeats of an ephemeral instance. It is mutable and shared by all
	// copies. An instance of a publication has none.
	Clock *BeatClock

	// Version is the version of an ephemeral instance's registration. HealthTime is the cluster
	// time at which the owner last set the health of the instance, ephemeral or not. Clients see
	// neither.
	Version    Version
	HealthTime uint64
}

// Precedence decides which instance is listed where several share an ip:port. It is 0 for most.
type Precedence int8

const (
	// ByHeartbeat marks an ephemeral instance that a full heartbeat registered. A persistent one at the
	// same address is listed instead, since the heartbeat was probably its own.
	ByHeartbeat Precedence = -1
	// LatestTwin marks the one of persistent [Twins] that was last registered in 2.0.
	LatestTwin Precedence = 1
)

// Addr returns the instance's address.
func (i *Instance) Addr() Addr { return Addr{i.IP, i.Port, i.Cluster} }

// Published reports whether the instance belongs to a [Publication].
func (i *Instance) Published() bool { return i.Ordinal != 0 }

// Base returns the instance as its client registered it.
func (i *Instance) Base() *Instance {
	if i.Registered != nil {
		return i.Registered
	}
	return i
}

// RegisteredOffline reports whether the application itself has disabled the instance.
func (i *Instance) RegisteredOffline() bool { return !i.Base().Enabled && !i.Base().EditedOffline }

// ServiceMeta is the operator's metadata for a service (POST and PUT /service, PUT /cluster). A
// service that was created implicitly by a registration has none. Immutable.
type ServiceMeta struct {
	ProtectThreshold float64
	Metadata         Metadata
	Selector         Selector
	Clusters         []ClusterMeta // sorted by name
}

// Unchecked reports whether a cluster's health checker was explicitly set to NONE, so that
// operators set the health of its instances. m may be nil.
func (m *ServiceMeta) Unchecked(cluster string) bool {
	if m == nil {
		return false
	}
	for i := range m.Clusters {
		if m.Clusters[i].Name == cluster {
			return strings.EqualFold(m.Clusters[i].Checker.Type, "NONE")
		}
	}
	return false
}

// Selector filters the instances that a consumer gets. Type is "none" or "label"; the zero value
// means none.
type Selector struct {
	Type       string
	Expression string
}

// ClusterMeta is the operator's metadata for one cluster of a service.
type ClusterMeta struct {
	Name            string
	CheckPort       int
	UseInstancePort bool
	Checker         HealthChecker
	Metadata        Metadata
}

// HealthChecker configures the server-side check of persistent instances. Type is TCP,
// HTTP, MYSQL or NONE; the other fields belong to one type each.
type HealthChecker struct {
	Type string

	Path                 string // HTTP
	Headers              string // HTTP, "k:v|k2:v2"
	ExpectedResponseCode int    // HTTP

	User, Password, Command string // MYSQL
}
