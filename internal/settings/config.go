package settings

import (
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/logging"
	"nactor/internal/webhook"
)

// NacosVersion is the Nacos version that a node reports by default.
const NacosVersion = "2.0.3"

// ContextPath is the default prefix of all HTTP paths. It is served beside a configured one.
const ContextPath = "/nacos"

// Mode is the deployment mode: standalone or cluster.
type Mode string

// The modes, as -m takes them.
const (
	Standalone Mode = "standalone"
	Cluster    Mode = "cluster"
)

// Storage is where persistent data is kept.
type Storage string

// The storage types, as Nacos names them in its log.
const (
	Embedded Storage = "embedded"
	External Storage = "external"
)

// Config is a node's startup configuration. It does not change afterwards, except that the first
// list from an address server is applied with [Config.SetPeers].
type Config struct {
	Home string // absolute
	Mode Mode
	// ClusterHint explains why a server that was started without a mode runs in cluster mode
	// instead of standalone. It is "" if a mode was given or the server is standalone.
	ClusterHint string
	Storage     Storage
	// Database is zero with [Embedded] storage, and has no servers when none are configured.
	Database Database
	// DatabaseByNewName is the setting of Nacos 3.3 that selects external storage, if nothing else does.
	DatabaseByNewName string

	Functions        string        // "naming" or "config" to serve only that; "" for both
	HistoryRetention time.Duration // of config history
	LimitConfigs     bool          // enforce the capacity limits on configs
	EncryptAES       bool          // encrypt and decrypt cipher-aes- configs

	IP              string // advertised address: an IP address or a host name
	BindAddress     string // listen address; empty for all addresses
	Port            int    // HTTP port; 0 for any free port
	ConsolePort     int    // port of the v3 console API; 0 for none
	ProbePort       int    // instead of ConsolePort, one that only answers probes, if it is free; 0 for none
	ContextPath     string // "/" for the root, otherwise without a trailing slash
	Peers           []Peer // cluster mode only; as listed, may lack this node
	AddressServer   string // URL of the member list; "" for none
	Join            []Peer // members to join through; need not be all of them
	BootstrapExpect int    // how many nodes bootstrap a new cluster; 0 if the member list decides
	MinVoters       int    // that must remain when one stops; 0 means BootstrapExpect

	RoutedIP  netip.Addr   // IP, if it was chosen because it leads to Join, or by [Config.MoveTo]
	IPChoices []netip.Addr // the addresses that it may advertise; empty if the settings name one

	Console, Metrics bool // whether the HTTP port serves them

	ClusterKey string // secret that the nodes share; may be empty
	GossipKey  []byte // for gossip only; if nil, derived from ClusterKey

	Access            Access
	HTTP, GRPC        TLS    // of the client ports
	AsVersion         string // Nacos version that this node reports
	Remote            bool   // this node is far from the others
	MinAcks           int    // other replicas that must acknowledge a registration
	ExpireInstance    bool
	EmptyServiceTTL   time.Duration
	EmptyServiceSweep time.Duration
	OverrideTTL       time.Duration
	OverrideSweep     time.Duration
	MaxInstances      int // per service; 0 for no limit
	PushDelay         time.Duration
	StoreMinFree      int64 // bytes
	EventsMaxSize     int64 // bytes
	EventsMaxAge      time.Duration
	DeadServerTimeout time.Duration // after this, a dead node is removed from the store's members
	GRPCMaxMessage    int           // bytes
	GRPCMaxClients    int           // 0 for no limit
	GRPCMaxPerIP      int           // 0 for no limit

	GRPCCompression, HTTPCompression bool // of large instance lists

	ConfigWatchPatterns, ServiceWatchPatterns int // fuzzy watches per connection
	ConfigWatchMatches, ServiceWatchMatches   int // names per fuzzy watch

	CheckThisHost     bool
	PushTrusted       []netip.Prefix
	Admission         bool
	TrustedProxies    []netip.Prefix
	HTTPMaxConns      int
	HTTPMaxSet        bool // HTTPMaxConns is not the default
	GRPCMaxSet        bool // likewise GRPCMaxClients
	HTTPMaxPerIP      int
	HTTPMaxHeader     int    // bytes
	HTTPMaxBody       int    // bytes
	MaxContent        int    // bytes of a config
	SnapshotThreshold uint64 // log entries between two snapshots of the store

	ElectionTimeout time.Duration // of raft

	// SelfContained means that the home has all settings but the mode and the storage.
	SelfContained bool

	PrometheusURL        *url.URL // for the queries of rollouts; nil if there is none
	PrometheusForWriters bool

	UpgradeFrom1X        bool // if false on all nodes, a new cluster starts permanently in 2.0 mode
	UpgradeCheckInterval time.Duration

	ShutdownDelay time.Duration // how long the server goes on serving after SIGTERM

	DNS DNS

	Logging logging.Options

	Webhooks     []webhook.Target
	WebhookDelay time.Duration // until an unavailable service is reported

	WebhookConsoleURL string // ends in a slash; empty if messages have no links

	// Raw reads any other property.
	Raw *Properties
	// Warnings describe settings that are probably mistakes. The caller should log them.
	Warnings []string
	// Conflicts are the warnings about environment variables, which nactor doctor gets from the server.
	Conflicts []string
}

// Self returns this node as a member list would name it.
func (c *Config) Self() Peer { return Peer{c.IP, c.Port} }

// HasMembers reports whether the settings say how this node finds the others, or they find it.
func (c *Config) HasMembers() bool {
	return len(c.Peers)+len(c.Join)+c.BootstrapExpect > 0 || c.AddressServer != ""
}

// ConfDir returns the directory of the configuration files.
func (c *Config) ConfDir() string { return filepath.Join(c.Home, "conf") }

// DataDir returns the directory of the store.
func (c *Config) DataDir() string { return filepath.Join(c.Home, "data") }

// LogDir returns the directory of the logs.
func (c *Config) LogDir() string { return filepath.Join(c.Home, "logs") }

// Offsets of the other ports from the HTTP port. Nacos clients and nodes rely on them.
const (
	grpcOffset  = 1000
	actorOffset = 1001
	raftOffset  = -1000
	serfOffset  = 1002
)

// GRPCPort returns the port for 2.x clients. Like the other derived ports, it is 0 if the HTTP port
// is, which the node then picks.
func (c *Config) GRPCPort() int { return c.derived(grpcOffset) }

// GRPCPortOf returns the port that 2.x clients derive from an HTTP port.
func GRPCPortOf(port int) int { return port + grpcOffset }

// ActorPort returns the port for actor messages between nodes.
func (c *Config) ActorPort() int { return c.derived(actorOffset) }

// RaftPort returns the port for raft.
func (c *Config) RaftPort() int { return c.derived(raftOffset) }

// PortOfRaftPort returns the HTTP port that corresponds to a raft port.
func PortOfRaftPort(port int) int { return port - raftOffset }

// SerfPort returns the gossip port, for both TCP and UDP.
func (c *Config) SerfPort() int { return c.derived(serfOffset) }

// PortOfSerfPort returns the HTTP port that corresponds to a gossip port.
func PortOfSerfPort(port int) int { return port - serfOffset }

// SerfPortReserved reports whether another listed node on this host needs this node's gossip port
// for TCP, as one of the ports that Nacos has too. A 1.x node has no gRPC port.
func (c *Config) SerfPortReserved() bool {
	offsets := []int{0, raftOffset}
	if !strings.HasPrefix(c.AsVersion, "1.") {
		offsets = append(offsets, grpcOffset)
	}
	return slices.ContainsFunc(c.Peers, func(p Peer) bool {
		return p.Host == c.IP && slices.Contains(offsets, c.SerfPort()-p.Port)
	})
}

func (c *Config) derived(offset int) int {
	if c.Port == 0 {
		return 0
	}
	return c.Port + offset
}
