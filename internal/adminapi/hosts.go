package adminapi

import "nactor/internal/sys/ipaddr"

// HostInstance is what one override applies to: the instances at an ip, port and cluster of a service.
type HostInstance struct {
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Service   string `json:"serviceName"`
	IP        string `json:"ip"`
	Port      int    `json:"port"`
	Cluster   string `json:"clusterName"`
	Ephemeral bool   `json:"ephemeral"`
	Enabled   bool   `json:"enabled"`
	Writable  bool   `json:"writable"`

	Absent            bool `json:"absent"`
	Overridden        bool `json:"overridden"`
	Drained           bool `json:"drained"`           // its override keeps it offline
	RegisteredOffline bool `json:"registeredOffline"` // by its application
	NeedsOverride     bool `json:"needsOverride"`     // it would be unavailable without its override

	KeptUntil int64 `json:"keptUntil,omitempty"` // Unix time in ms until which its drain outlives it
	WholeHost bool  `json:"wholeHost,omitempty"` // its drain covers the host's other ports in the service
	NewPort   bool  `json:"newPort,omitempty"`   // such a drain of another instance keeps it offline

	// Only for a healthy instance that has sent heartbeats regularly.
	SilentMillis     int64 `json:"silentMillis,omitempty"` // since the last one
	HeartbeatOverdue bool  `json:"heartbeatOverdue,omitempty"`

	Last bool `json:"last"` // without the host, its service has no available instance
}

// Address returns the instance's ip:port.
func (in HostInstance) Address() string { return ipaddr.JoinHostPort(in.IP, in.Port) }

// Grouped returns group@@name of the instance's service.
func (in HostInstance) Grouped() string { return in.Group + "@@" + in.Service }
