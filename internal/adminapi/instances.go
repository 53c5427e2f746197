package adminapi

import "nactor/internal/sys/ipaddr"

// Instance is an instance in the catalog.
type Instance struct {
	IP        string            `json:"ip"`
	Port      int               `json:"port"`
	Cluster   string            `json:"clusterName"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Weight    float64           `json:"weight"`
	Metadata  map[string]string `json:"metadata"`

	// What an operator has set and what the application has registered, or both nil.
	Override   *InstanceValues `json:"override,omitempty"`
	Registered *InstanceValues `json:"registered,omitempty"`
	// Inferred names the fields of Override that were guessed when Nacos was replaced.
	Inferred []string `json:"inferred,omitempty"`
	// KeptUntil is the Unix time in ms until which its drain outlives it.
	KeptUntil int64 `json:"keptUntil,omitempty"`
	// NewPort means that it is offline because its host was drained before it registered.
	NewPort bool `json:"newPort,omitempty"`
	// NotChecked is why the server does not check the health of a persistent instance. Only the
	// command line sets it.
	NotChecked string `json:"notChecked,omitempty"`
}

// InstanceValues are the fields of an instance that can be overridden. Nil ones are not set.
type InstanceValues struct {
	Enabled  *bool             `json:"enabled,omitempty"`
	Weight   *float64          `json:"weight,omitempty"`
	Metadata map[string]string `json:"metadata"`
}

// Address returns the instance's ip:port.
func (in Instance) Address() string { return ipaddr.JoinHostPort(in.IP, in.Port) }

// Serving reports whether clients send requests to the instance.
func (in Instance) Serving() bool { return in.Enabled && in.Healthy && in.Weight > 0 }
