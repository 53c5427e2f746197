package naming

import "time"

// Command is a request to change one service, from any API or from a timer. The concrete types are
// in this file and in data_model.go.
type Command interface{ isCommand() }

// Register registers an instance (POST /instance). The service takes ownership of Instance, whose
// Registered field must be nil.
type Register struct{ Instance *Instance }

// Deregister removes the instance at ip:port. It is idempotent. Cluster matters in v1 only; v2
// removes all [Twins]. If Client is set, the instance is removed only if it still belongs to that
// connection, so that closing an old connection does not undo a registration made over a new one.
type Deregister struct {
	Addr
	Ephemeral bool
	Client    string
}

// Publish replaces or withdraws a connection's publication, unless a later one is known.
type Publish struct {
	Publication *Publication
	// Named is the address that a client has deregistered, or nil. It may have registered that over
	// its previous connection only.
	Named *Addr
	// Closed means that the connection has ended, so no client waits to read the change. Its node
	// then gets it in order with all others, and not ahead of what the next connection published.
	Closed bool
}

// Beat is a heartbeat. A full heartbeat carries the Instance, which is registered if it is unknown;
// Instance is nil for a light beat. Ago is the age of a forwarded heartbeat, which another node has
// already responded to.
type Beat struct {
	Addr
	Instance *Instance
	Ago      time.Duration
}

// Update sets an instance's override (weight, enabled, metadata), replacing any earlier one (PUT
// /instance). In v2 the instance need not exist.
type Update struct {
	Addr
	Ephemeral bool
	Override  Override
}

// Patch changes some fields of an instance's override (PATCH /instance); nil fields are left
// unchanged. Metadata replaces the override's metadata as a whole. Healthy applies in v1 only.
// Enabling an instance whose registration is enabled leaves that field to the registration.
type Patch struct {
	Addr
	Weight   *float64
	Enabled  *bool
	Healthy  *bool
	Metadata *Metadata
	// Guesses, if any, say that the other fields are inferred. They only add to the override.
	Guesses Guesses
	// KeptUntil, unless 0, sets [Override.KeptUntil]. If the instance has gone, its offline override will do.
	KeptUntil int64
	// WholeHost, with KeptUntil, sets [Override.WholeHost].
	WholeHost bool
}

// Reset removes the override of an address (DELETE /instance/override). Neither need exist.
type Reset struct {
	Addr
	OfflineOnly bool // only undo that an operator took it offline
}

// EditMetadata sets or removes metadata keys in the overrides of the target instances, or of all
// instances if Targets is empty (PUT and DELETE /instance/metadata/batch).
type EditMetadata struct {
	Remove   bool
	Metadata Metadata // Remove uses only the keys
	Targets  []Addr
}

// CreateService records metadata for a new service (POST /service).
type CreateService struct{ Meta ServiceMeta }

// UpdateService replaces threshold, selector and metadata of a service and keeps its
// clusters (PUT /service).
type UpdateService struct{ Meta ServiceMeta }

// RemoveService deletes an empty service and its metadata (DELETE /service).
type RemoveService struct{}

// UpdateCluster creates or replaces the metadata of one cluster (PUT /cluster).
type UpdateCluster struct{ Cluster ClusterMeta }

// SetHealth sets the health of a persistent instance. Operators (PUT /health) may do so only in a
// cluster whose checker is NONE. Probe marks the result of a server-side health check. It must be
// served even if the store cannot be written, so it is stored afterwards; see [Instance.Unsaved].
type SetHealth struct {
	Addr
	Healthy bool
	Probe   bool
}

// Tick applies timeouts: missed heartbeats, expired overrides and empty services. Send it at the
// service's deadline.
type Tick struct{}

func (Register) isCommand()      {}
func (Deregister) isCommand()    {}
func (Publish) isCommand()       {}
func (Beat) isCommand()          {}
func (Update) isCommand()        {}
func (Patch) isCommand()         {}
func (Reset) isCommand()         {}
func (EditMetadata) isCommand()  {}
func (CreateService) isCommand() {}
func (UpdateService) isCommand() {}
func (RemoveService) isCommand() {}
func (UpdateCluster) isCommand() {}
func (SetHealth) isCommand()     {}
func (Tick) isCommand()          {}

// Env is the context in which a command is executed.
type Env struct {
	Now   Instant
	Rules *Rules
	// Version is the command's version, assigned by the node that received it. If it is zero,
	// NewVersion is called when a version is needed.
	Version    Version
	NewVersion func() Version
	// ProcessAlive reports whether a process that holds client connections is in the cluster. If it
	// is nil, all processes count as alive.
	ProcessAlive func(process string) bool
	// ProcessLost returns when a process that is not alive left the cluster. It may be nil.
	ProcessLost func(process string) Instant
	// MarkLate enables the health state [Late].
	MarkLate bool
	// Backlog means that heartbeats are queued somewhere. It extends their timeouts by [BacklogGrace].
	Backlog bool
	// LastUnreachable is when a cluster member was last seen to be unreachable, or 0 if never.
	// Instances that seem to be gone may still be alive on that member.
	LastUnreachable Instant
	// DoubleWrite allows inspecting and repairing the data model that is not serving.
	DoubleWrite bool
	// WritePending means that records of an earlier step are not committed yet.
	WritePending bool
	// Events is an optional buffer for the events of the step.
	Events []Event
}

// StepVersion returns the version for whatever the step registers or removes, assigning one on
// first use.
func (e *Env) StepVersion() Version {
	if e.Version == (Version{}) && e.NewVersion != nil {
		e.Version = e.NewVersion()
	}
	return e.Version
}

// NewHealthTime returns the timestamp for a health change: a cluster time later than any that the
// owner has seen.
func (e *Env) NewHealthTime() uint64 {
	if e.NewVersion != nil {
		return e.NewVersion().Time
	}
	return e.Version.Time
}

// ClusterTime returns the owner's cluster time. Unlike Now, it is comparable across nodes and restarts.
func (e *Env) ClusterTime() time.Time { return time.Unix(0, int64(e.NewHealthTime())) }

// Result is the response to a command.
type Result struct {
	Known      bool          // Beat: the instance is registered, possibly by this beat
	Interval   time.Duration // Beat: the instance's own interval; 0 means use the clientBeatInterval switch
	Updated    []*Instance   // EditMetadata: the affected instances
	View       *View         // Inspect: the service in the requested data model
	MemoryOnly bool          // forwarded commands: nothing was persisted
}

// Effects is the outcome of a step: the response, the records to persist, and the events in order.
// A step that sets Err has changed nothing.
type Effects struct {
	Err     error
	Result  Result
	Changed bool     // the change is visible to readers
	Records []Record // must be durable before the change is published or acknowledged
	Events  []Event
	Empty   bool // the service no longer exists
	Overdue bool // the command was a heartbeat that came after its timeout
}

// EventKind is the type of an [Event].
type EventKind uint8

const (
	InstanceRegistered   EventKind = iota + 1 // new, or registered with different values
	InstanceRenewed                           // registered again with the same values
	InstanceDeregistered                      // by its client or an operator
	InstanceExpired                           // no heartbeat within the delete timeout
	HealthChanged
	InstanceMetadataChanged // by an operator
	ServiceMetadataChanged
	ServiceRemoved
	PublicationChanged // published, withdrawn, or to be replicated again
)

var eventNames = [...]string{
	"", "registered", "renewed", "deregistered", "expired", "health changed",
	"instance metadata changed", "service metadata changed", "service removed", "publication changed",
}

func (k EventKind) String() string { return eventNames[k] }

// Event describes one change to a service. Replication derives its updates from events. Instance is
// the instance's current state, or its last state if it was removed. It is nil for events about the
// whole service and for overrides of absent instances.
type Event struct {
	Kind     EventKind
	Instance *Instance
	Version  Version // of the step; set for removals only

	Before *Instance // the instance that Instance has replaced, if any

	Publication *Publication // for PublicationChanged, instead of Instance
	Replaces    bool         // Publication is new, and not just to be replicated again
	Replaced    []*Instance  // those of the connection's previous publication, as readers saw them
}

// Registration returns the update to replicate for the event. It returns false if there is none, or
// if other nodes learn of the change from the store.
func (e Event) Registration() (Registration, bool) {
	in := e.Instance
	switch {
	case e.Kind == ServiceRemoved:
		return Registration{Version: e.Version, Health: Expired}, true
	case e.Kind == PublicationChanged:
		return e.Publication.Registration(), true
	case in == nil, in.Published(), !in.Ephemeral && e.Kind != HealthChanged:
		return Registration{}, false
	case e.Kind == InstanceDeregistered && in.Client != nil && !in.Client.IsMirror():
		// End only this registration, not one that its client has made since over another connection.
		v := in.Version.Next()
		return Registration{Addr: in.Addr(), Ephemeral: true, Version: v, HealthTime: v.Time, Health: Expired}, true
	case e.Kind == InstanceDeregistered:
		return Registration{Addr: in.Addr(), Ephemeral: true, Version: e.Version, HealthTime: e.Version.Time, Health: Expired}, true
	case e.Kind == InstanceExpired:
		return Registration{Addr: in.Addr(), Ephemeral: true, Version: in.Version, HealthTime: e.Version.Time, Health: Expired}, true
	}
	return in.Registration(), true
}
