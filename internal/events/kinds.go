package events

import (
	"maps"
	"slices"
	"strings"
)

// Kind names what happened, as family.verb.
type Kind string

// The kinds, each with its class.
var (
	InstanceRegistered = dampedKind("instance.registered", instances)
	InstanceChanged    = dampedKind("instance.changed", instances)
	InstanceOffline    = dampedKind("instance.offline", instances)
	InstanceOnline     = dampedKind("instance.online", instances)
	InstanceUnhealthy  = dampedKind("instance.unhealthy", instances)
	InstanceHealthy    = dampedKind("instance.healthy", instances)
	InstanceRemoved    = dampedKind("instance.removed", instances)
	InstanceHidden     = kind("instance.hidden", changes)            // by the switch to 2.0
	InstanceShown      = kind("instance.shown", changes)             // by a downgrade
	OverrideInferred   = kind("instance.override-inferred", changes) // for the Changed fields

	ConfigPublished = dampedKind("config.published", changes)
	ConfigRemoved   = dampedKind("config.removed", changes)

	ServiceDelivery = dampedKind("delivery.service", deliveries)
	ConfigDelivery  = dampedKind("delivery.config", deliveries)

	// These have the Params id, step, steps and clients, and with a Reason also its code.
	RolloutProposed   = kind("rollout.proposed", changes)
	RolloutStarted    = kind("rollout.started", changes)
	RolloutStep       = kind("rollout.step", changes)
	RolloutPaused     = kind("rollout.paused", changes)
	RolloutResumed    = kind("rollout.resumed", changes)
	RolloutFinished   = kind("rollout.finished", changes)
	RolloutRolledBack = kind("rollout.rolled-back", changes)
	RolloutAborted    = kind("rollout.aborted", changes)
	RolloutStopped    = kind("rollout.stopped", changes)
	RolloutRejected   = kind("rollout.rejected", changes)

	NodeStarted = kind("node.started", nodes)
	NodeStopped = kind("node.stopped", nodes)
	NodeReady   = kind("node.ready", nodes)
	NodeUnready = kind("node.unready", nodes)
	NodeJoined  = kind("node.joined", nodes)
	NodeLeft    = kind("node.left", nodes)
	NodeLost    = kind("node.lost", nodes)

	// These have the Cause [CPU] or [Memory], the Heaviest clients, and the Count of rejections so far.
	NodeOverloaded    = kind("node.overloaded", nodes)
	NodeOverloadEnded = kind("node.overload-ended", nodes)

	// Of the external database. ConfigsVanished has the Count of those that the node still serves.
	DatabaseRestoring = kind("node.database-restoring", nodes)
	ConfigsVanished   = kind("node.configs-vanished", nodes)
	DatabaseSettled   = kind("node.database-settled", nodes)

	UpgradeSwitched   = kind("upgrade.switched", nodes)
	DoubleWriteClosed = kind("upgrade.double-write-closed", nodes)
	LossAccepted      = kind("upgrade.loss-accepted", nodes)

	// AdminChange is an entry of the audit log. AdminRequest is one whose effect has its own event, so
	// a search returns it only if it names this kind.
	AdminChange   = kind("admin.change", changes)
	AdminRequest  = kind("admin.request", requests)
	RequestFailed = kind("request.failed", rejected)
	RequestDenied = kind("request.denied", rejected)

	// WebhookDropped has the Count of events Of a kind that were not sent, the Reason, and the Param target.
	WebhookDropped = kind("webhook.dropped", changes)

	// Omitted counts events that were not stored.
	Omitted = kind("events.omitted", gaps)
)

// Cause names why something happened.
type Cause string

// The causes.
const (
	Request          Cause = "request"
	Heartbeat        Cause = "heartbeat"
	HeartbeatsMissed Cause = "heartbeats-missed"
	ConnectionClosed Cause = "connection-closed"
	LostNode         Cause = "node-lost"
	HealthCheck      Cause = "health-check"
	Bridge           Cause = "bridge"
	Java             Cause = "java"     // copied from the Java nodes of a mixed cluster
	Database         Cause = "database" // found in the external database
	Import           Cause = "import"
	Clone            Cause = "clone"
	Restore          Cause = "restore"
	Rollback         Cause = "rollback"
	Rollout          Cause = "rollout"

	// Of an overload:
	CPU    Cause = "cpu"
	Memory Cause = "memory"

	// Of [Omitted]:
	RateLimit Cause = "rate-limit"
	QueueFull Cause = "queue-full"
	Disk      Cause = "disk"
)

// CauseHeader marks an HTTP request that publishes a config as a [Rollback].
const CauseHeader = "Nactor-Cause"

// class is a group of kinds with its own queue and disk budget, so that it cannot displace others.
type class uint8

const (
	changes class = iota
	requests
	nodes
	instances
	deliveries
	rejected
	gaps
	numClasses
)

var classes = [numClasses]struct {
	dir       string
	percent   int64 // of the disk budget
	perMinute int   // events of damped kinds about one instance, config or service
}{
	changes:    {"changes", 15, 30},
	requests:   {"requests", 5, 0},
	nodes:      {"nodes", 3, 0},
	instances:  {"instances", 55, 10},
	deliveries: {"deliveries", 17, 20},
	rejected:   {"rejected", 3, 0},
	gaps:       {"gaps", 2, 0},
}

type kindInfo struct {
	class  class
	damped bool
}

var kinds = map[Kind]kindInfo{}

func kind(name Kind, c class) Kind {
	kinds[name] = kindInfo{class: c}
	return name
}

func dampedKind(name Kind, c class) Kind {
	kinds[name] = kindInfo{class: c, damped: true}
	return name
}

// Kinds returns all kinds, sorted.
func Kinds() []Kind { return slices.Sorted(maps.Keys(kinds)) }

// Family returns the part before the dot.
func (k Kind) Family() Kind {
	family, _, _ := strings.Cut(string(k), ".")
	return Kind(family)
}

func (e *Event) class() class {
	c := kinds[e.Kind].class
	if c == instances && e.Operator {
		return changes
	}
	return c
}
