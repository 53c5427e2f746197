package http

import (
	"cmp"
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/internal/admission"
	"nactor/internal/audit"
	"nactor/internal/auth/access"
	"nactor/internal/auth/oidc"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/debuginfo"
	"nactor/internal/events"
	"nactor/internal/mcp"
	"nactor/internal/naming"
	"nactor/internal/outage"
	"nactor/internal/rollout"
	"nactor/internal/sys/network"
	"nactor/internal/webhook"
)

// Config holds the server's dependencies and settings. A dependency is required unless its comment
// says that it may be nil.
type Config struct {
	Registry  naming.Registry
	Reader    naming.Reader
	Partition func(int) []*naming.View // the views of a partition, in any order
	// ServicesOf returns, sorted, at least the services in which some addresses or connection IDs have
	// an instance or an override.
	ServicesOf    func(clients ...string) []naming.Key
	Irregular     func() []naming.Key // the services that are not [naming.View.Regular], sorted
	DataModels    naming.DataModelReader
	Subscriptions naming.Subscriptions
	Audience      naming.SubscriberFinder
	Outages       *outage.Tracker // may be nil
	Settings      naming.Settings
	Configs       *center.Service
	Network       network.Network // on which requests are forwarded to Java nodes
	Listeners     ConfigListeners
	Rollouts      *rollout.Service
	MCP           *mcp.Registry
	Members       Members
	Upgrade       Upgrade
	Bridge        Bridge
	Access        *access.Control
	OIDC          *oidc.Provider // nil if none is configured

	// ReloadConfigs is called with configs that another server has changed in the shared database. It must
	// not block. It is nil if this server has its own store.
	ReloadConfigs func(...configs.Key)
	// RefreshConfig reads a config from the database again, if that is available. ReloadDatabase makes all
	// nodes read everything. Both are nil if this server has its own store.
	RefreshConfig  func(context.Context, configs.Key)
	ReloadDatabase func(context.Context) error
	// SyncStore and SyncConfigs are read barriers: they return once this node sees every write that
	// was acknowledged before the call. SyncStore covers services and switches. SyncConfigs covers
	// configs, namespaces and accounts, which may be in a database.
	SyncStore, SyncConfigs func(context.Context) error
	// Database returns the reason why configs cannot be changed now, or nil if they can.
	Database func() error
	// Paused reports whether the process was paused and has not yet recovered.
	Paused func() bool
	// Age returns how stale this node's data may be. If Age is nil, the data is current.
	Age      func() backup.Age
	Identity Identity

	In1XMode    func() bool                        // reports whether 1.X mode is in effect
	Owner       func(naming.Key) string            // owner's address, "" if unknown
	BrokenLinks func() []string                    // probes the other nodes' ports, and returns the unreachable ones; may be nil
	SetLogLevel func(log string, level slog.Level) // for nacos, naming-server, naming-raft, naming-push
	Inspector   Inspector                          // may be nil
	Loader      Loader
	JavaNodes   JavaNodes // nil if the cluster cannot have Java nodes
	Pushes      func() PushStats
	Checks      func() CheckStats

	Webhooks    *webhook.Notifier // nil if none are configured
	DebugReport func() debuginfo.Report
	Unsupported func() any // what in the home and the data works only in Nacos, to be encoded as JSON; may be nil

	// FailedChecks returns the latest health checks of a service that did not pass.
	FailedChecks func(context.Context, naming.Key) []naming.CheckResult
	// ChecksThisHost is whether instances at loopback addresses are checked.
	ChecksThisHost bool
	// Silence returns the time since the last heartbeat of an instance that has sent them regularly, or 0.
	Silence func(context.Context, naming.Key, naming.Addr) time.Duration
	// EachUDPSubscription visits this node's subscriptions of 1.x clients.
	EachUDPSubscription func(visit func(naming.Key, netip.AddrPort))
	// PeerSamples returns [Server.Samples] of the other nodes that respond in time.
	PeerSamples func(context.Context) [][]byte
	// Changes returns the recent changes by node address, and the nodes that did not respond.
	Changes  func(context.Context) (byNode map[string][]audit.Change, missing []string)
	Timeline *events.Timeline

	Home       string // for the commands that the console shows
	OpenAPI    []byte // served at /v1/openapi.yaml; optional
	Version    string // Nacos version reported to clients
	Functions  string // "naming" or "config" to serve only that; "" for both
	Standalone bool
	Logger     *slog.Logger
	Metrics    *prometheus.Registry // served at /actuator/prometheus

	ContextPath string // served beside /nacos, and used by the Java nodes; "/" for the root
	NoConsole   bool   // do not serve the web console
	NoMetrics   bool   // do not serve Metrics

	// HTTPS and GRPCTLS make the console's code examples use TLS for that port.
	HTTPS, GRPCTLS bool

	ConsoleProbesOnly bool // the console port serves nothing but health probes

	// These require a login on /v3/admin and /v3/console while only management is protected.
	AdminAPIAuth, ConsoleAPIAuth bool
	// These leave the operations with [sdkAdmin] and [sdkConsole] open while only management is protected.
	OpenSDKAdmin, OpenSDKConsole bool
	// TrustedHosts are the names, beside localhost, under which trusted addresses may call this server.
	TrustedHosts []string
	// TrustAllUsers trusts every caller from a trusted address. Otherwise SameUser must report that the
	// peer runs as root or as the server's user.
	TrustAllUsers bool
	SameUser      func(local, peer netip.AddrPort) bool
	// CompressLists sends large instance lists with gzip to clients that ask for it.
	CompressLists bool

	Limits       Limits
	Admission    *admission.Controller // nil admits everything
	ReadTimeout  time.Duration         // per request, or per 64 KiB of it; default 5 s
	WriteTimeout time.Duration         // per response, or per 64 KiB of it; default 10 s
	IdleTimeout  time.Duration         // between requests; default 60 s

	// PushAllowed decides whether a client that connects from peer may have pushes sent to
	// clientIP. It defaults to [DefaultPushAllowed] with TrustedCIDRs.
	PushAllowed  func(clientIP, peer netip.Addr) bool
	TrustedCIDRs []netip.Prefix
}

// Identity is the header with which Nacos servers authenticate to each other. The zero value
// disables it.
type Identity struct{ Header, Value string }

func (c Config) withDefaults() Config {
	if c.PushAllowed == nil {
		c.PushAllowed = DefaultPushAllowed(c.TrustedCIDRs)
	}
	c.ReadTimeout = cmp.Or(c.ReadTimeout, 5*time.Second)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, 10*time.Second)
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 60*time.Second)
	return c
}

// PushStats counts pushes since the node started.
type PushStats struct {
	Sent, Failed     int64 // a retransmission does not count again
	Acked            int64
	AvgCost, MaxCost time.Duration // from send to acknowledgment
}

// CheckStats counts health checks of persistent instances since the node started.
type CheckStats struct{ TCP, HTTP, MySQL int64 }
