// Package outage finds the services that have lost their last available instance while clients
// still ask for them.
//
// Each node sees a loss in its own replica. But only the service's owner knows the cause, and a node
// knows only its own consumers and config listeners, so the nodes exchange reports (peers.go). Each
// node keeps the merged facts (loss.go), which therefore outlive the node that found them. Its
// report is also on disk (file.go), for a restart of all nodes.
//
// A round visits only the services that an input, a report or their age (ranking.go) has marked, and
// nodes send each other only the records that have changed (journal.go).
package outage

import (
	"cmp"
	"slices"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

const (
	// queryTTL is how long a client counts as a consumer after its last query. The Java SDK backs off
	// to one query a minute while a service is empty, and its UDP subscription lapses in between.
	queryTTL = 2 * time.Minute

	// changeWindow is how long before a loss a config change is reported with it.
	changeWindow = 10 * time.Minute

	// Limits for one service.
	maxConsumers = 20
	maxConfigs   = 10
	maxHosts     = 32
)

// Outage has the facts about a service without an available instance. It is immutable. Its JSON is
// that of the API, of reports and of the file, so only add to it.
type Outage struct {
	Since time.Time `json:"since"`

	// What happened to the last available instance, as in its event. Kind is empty if that is unknown.
	Kind events.Kind `json:"kind,omitempty"`
	IP   string      `json:"ip,omitempty"`
	Port int         `json:"port,omitempty"`
	events.Origin
	Reason string `json:"reason,omitempty"`

	Consumers     []Consumer     `json:"consumers,omitempty"`
	MoreConsumers bool           `json:"moreConsumers,omitempty"`
	Configs       []ConfigChange `json:"configs,omitempty"` // those of its namespace first, then the newest
}

// Consumer is a client that asks for a service.
type Consumer struct {
	IP  string `json:"ip"`
	App string `json:"app,omitempty"`
}

// appName returns "" for the names that SDKs send if the application has none.
func appName(app string) string {
	if app == "unknown" || app == "-" {
		return ""
	}
	return app
}

// selectConsumers returns up to limit distinct consumers in a fixed order, and whether there are
// more. It takes one of each application in turn, so that a large one hides no other. It modifies all.
func selectConsumers(all []Consumer, limit int) (list []Consumer, more bool) {
	slices.SortFunc(all, func(a, b Consumer) int {
		return cmp.Or(cmp.Compare(a.App, b.App), ipaddr.Compare(a.IP, b.IP))
	})
	all = slices.Compact(all)
	for turn := 0; len(list) < min(limit, len(all)); turn++ {
		start := 0 // of the application
		for i, c := range all {
			if c.App != all[start].App {
				start = i
			}
			if i-start == turn && len(list) < limit {
				list = append(list, c)
			}
		}
	}
	return list, len(all) > limit
}

// ConfigChange is a change to a config that the service's instances listened to, or that has the
// service's name.
type ConfigChange struct {
	events.Resource
	Time        time.Time `json:"time"`
	MD5         string    `json:"md5,omitempty"`
	PreviousMD5 string    `json:"previousMd5,omitempty"`
	Gray        string    `json:"gray,omitempty"`
}

// Condition is a state of a node that needs a person.
type Condition struct {
	Node  string    `json:"node"`
	Kind  string    `json:"kind"` // "cpu" or "memory" for an overload, "database-restoring", "database-vanished" or "certificate"
	Since time.Time `json:"since,omitzero"`

	Expires time.Time `json:"expires,omitzero"` // of a certificate
}

// Status is the state of the cluster. It is immutable.
type Status struct {
	Services   []naming.Key // that have an outage, the latest first
	Outages    map[naming.Key]*Outage
	Conditions []Condition
	// Missing has the live nodes that sent no report. Their clients' queries are not counted.
	Missing []string
}
