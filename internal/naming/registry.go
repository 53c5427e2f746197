package naming

import (
	"context"
	"iter"
	"net/netip"
)

// Registry is the only way to change a service. The API servers use it without knowing which data
// model is serving.
type Registry interface {
	// Do sends cmd to the owner of the service and returns the response. On success the change is
	// visible through this node's [Reader] and, if it affects durable state, has been persisted.
	// The registry takes ownership of cmd and everything it points to.
	//
	// Errors of kind [errdefs.KindInvalid], [errdefs.KindRejected] or [errdefs.KindNotFound] mean that the command was
	// rejected and changed nothing. [errdefs.KindUnavailable] means that the owner is overloaded, the disk
	// is full, or the request timed out (the command may still be applied). [errdefs.KindInternal] means
	// that the owner failed while executing the command.
	Do(ctx context.Context, key Key, cmd Command) (Result, error)
}

// Reader reads this node's replica. It never contacts the owner and never blocks.
type Reader interface {
	// View returns the latest view of a service, or nil if the service is unknown.
	View(key Key) *View
	// Services yields the services of a namespace in order, or of all namespaces if it is "". It
	// holds no lock: a service added or removed concurrently may or may not be included, and may be
	// gone when View is called.
	Services(namespace string) iter.Seq[Key]
	// ServicePage returns page no (1-based) of the services in a group, or in all groups if group
	// is "", and the total count. nonEmpty skips services without instances. The cost depends only
	// on the page size.
	ServicePage(namespace, group string, nonEmpty bool, no, size int) (page []Key, total int)
	// Namespaces returns the namespaces that have services, sorted.
	Namespaces() []string
	// Counts returns totals over all services.
	Counts() Counts
}

// Counts are totals over all services in a node's replica.
type Counts struct{ Services, Instances, Subscribers int }

// Subscriptions tracks the clients that want pushes.
type Subscriptions interface {
	// Subscribe adds or refreshes a subscription. There is one per address and service, and the
	// latest wins. It expires unless refreshed within [Switches.SubscriptionTTL].
	Subscribe(key Key, s Subscriber)
	// Subscribers returns the live subscriptions of a service, in no particular order.
	Subscribers(key Key) []Subscriber
}

// Subscriber is a client that receives pushes, over UDP or over its connection.
type Subscriber struct {
	Addr     netip.AddrPort
	Agent    string // User-Agent of its list request
	App      string
	Clusters string // from the list request; echoed in pushes

	Connection string // connection ID, or "" for UDP
	Polling    bool   // it is only listed: nothing vouches for Addr, so no packet may be sent there
	// Declared is the IP address that a connection's client declares, if any. Unlike Addr, it need not be unique.
	Declared netip.Addr
}

// Listed returns the subscriber as lists show it: by the address that it declares.
func (s Subscriber) Listed() Subscriber {
	if s.Declared.IsValid() {
		s.Addr = netip.AddrPortFrom(s.Declared, s.Addr.Port())
	}
	s.Polling, s.Declared = false, netip.Addr{}
	return s
}

// Subscription is a subscriber and what it subscribes to.
type Subscription struct {
	Key Key
	Subscriber
}

// Settings are the durable, cluster-wide settings: switches and namespaces.
type Settings interface {
	// Switches returns the current switches. The caller must not modify them.
	Switches() *Switches
	// SetSwitch changes one entry and persists it before returning. With debug set, the change
	// applies to this node only and is not persisted.
	SetSwitch(ctx context.Context, entry, value string, debug bool) error

	Namespaces
}

// Namespaces manages the explicitly created namespaces.
type Namespaces interface {
	// Namespaces returns the created namespaces, without "public", sorted by id.
	Namespaces() []Namespace
	// CreateNamespace returns false if the ID is taken or [Namespace.Check] fails. An empty ID is
	// replaced with a random one.
	CreateNamespace(ctx context.Context, ns Namespace) (bool, error)
	// UpdateNamespace changes name and description; an unknown id is not an error.
	UpdateNamespace(ctx context.Context, ns Namespace) error
	// RemoveNamespace deletes a namespace but leaves its services untouched.
	RemoveNamespace(ctx context.Context, id string) error
}

// Namespace is a namespace as listed in the console. "public" always exists implicitly.
type Namespace struct {
	ID, Name, Description string
}
