package members

import (
	"fmt"
	"slices"

	"nactor/cluster/guard"
	"nactor/internal/settings"
)

// Key returns the key with which the nodes authenticate each other. It fails if the key is invalid,
// or is required and missing.
func Key(cfg *settings.Config) (key guard.Key, err error) {
	if cfg.Mode != settings.Cluster {
		return key, nil
	}
	if cfg.ClusterKey != "" {
		if key, err = guard.ParseKey(cfg.ClusterKey); err != nil {
			return key, err
		}
	}
	if key.IsZero() && cfg.Access.NeedsAccounts() {
		return key, fmt.Errorf("this cluster requires a login, but any user of the machine could join it with a node that requires none: "+
			"set %s to the same secret on every node; generate it with nactor secret", guard.Property)
	}
	if cfg.AddressServer != "" && len(cfg.Peers)+len(cfg.Join) == 0 {
		return key, nil // checked again when the members are known
	}
	return key, checkKeyFor(key, slices.Concat([]settings.Peer{{Host: cfg.IP}}, cfg.Peers, cfg.Join))
}

// checkKeyFor returns an error if these nodes need a cluster key and there is none.
func checkKeyFor(key guard.Key, peers []settings.Peer) error {
	var hosts []string
	for _, p := range peers {
		hosts = append(hosts, p.Host)
	}
	return guard.CheckKey(key, hosts)
}
