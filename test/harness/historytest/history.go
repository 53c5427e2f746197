// Package historytest checks that durable writes are linearizable. A [Load] writes the same
// configs, persistent instances and namespaces through different nodes of a [Cluster], records the
// history of each key, and checks it with porcupine. The simulator and the fault tests supply the
// cluster and the faults.
//
// The rules:
//   - An acknowledged write takes effect exactly once, between its call and its response.
//   - A rejected write has no effect, and its precondition was false at some time in between.
//   - A write with an unknown outcome takes effect at any time after its call, or never.
//   - A read may be stale, but not older than what its node has acknowledged or returned before.
//   - After the faults, all nodes return the latest value.
package historytest

import (
	"fmt"
	"time"
)

// Kind is a kind of durable data.
type Kind string

// The kinds that a load writes.
const (
	Config    Kind = "config"
	Instance  Kind = "instance"
	Namespace Kind = "namespace"
)

// Services is the number of services that the instances belong to.
const Services = 18

// Key names a config, a persistent instance or a namespace.
type Key struct {
	Kind Kind
	ID   int
}

// String returns the data ID of a config, or the ID of a namespace.
func (k Key) String() string { return fmt.Sprintf("%s-%d", k.Kind, k.ID) }

// Service returns the name of an instance's service.
func (k Key) Service() string { return fmt.Sprintf("history-%d", k.ID%Services) }

// IP returns the address of an instance. It is on loopback because servers probe it.
func (k Key) IP() string { return fmt.Sprintf("127.%d.%d.%d", 1+k.ID/62500, k.ID/250%250, 1+k.ID%250) }

// Value is what a key holds. The zero value means that it does not exist.
type Value struct {
	N       int  // the content of a config, the weight of an instance, the name of a namespace
	Offline bool // for an instance: enabled=false
}

func (v Value) String() string {
	switch {
	case v.Offline:
		return fmt.Sprint(v.N, " offline")
	case v.N == 0:
		return "none"
	}
	return fmt.Sprint(v.N)
}

// Verb is what a request does.
type Verb string

// The verbs of writes.
const (
	Put          Verb = "put"           // publish a config, register an instance
	Delete       Verb = "delete"        // any kind; succeeds if the key does not exist
	CAS          Verb = "cas"           // publish with casMd5; as in Nacos, it creates a missing config
	Override     Verb = "override"      // PUT /instance; the override outlives the registration
	PatchWeight  Verb = "patch weight"  // PATCH /instance; rejected if the instance does not exist
	PatchEnabled Verb = "patch enabled" // the same for enabled
	Create       Verb = "create"        // a namespace; rejected if it exists
	Rename       Verb = "rename"        // a namespace; does nothing if it does not exist
)

const (
	read      Verb = "read"       // from one node, possibly stale
	finalRead Verb = "final read" // what all nodes return after the faults
)

// Request is a verb with its arguments. In the history of a read, Value is the result.
type Request struct {
	Verb  Verb
	Value Value
	From  Value // what CAS expects
}

// Outcome is what a client learns from the response to a write.
type Outcome string

// The outcomes of a write.
const (
	Acknowledged Outcome = "acknowledged"
	Rejected     Outcome = "rejected" // its precondition was false
	Unknown      Outcome = "unknown"  // 503, a timeout, a broken connection
	NotSent      Outcome = "not sent" // the connection was refused
)

// moment orders calls and responses. Clock readings cannot: in virtual time many are equal.
type moment struct {
	order int64
	at    time.Duration // for reports
}

// op is a request in the history of a key.
type op struct {
	Request
	node      int
	outcome   Outcome
	call, ret moment
}

func (o op) String() string {
	what := string(o.Verb)
	switch o.Verb {
	case Delete:
	case CAS:
		what = fmt.Sprintf("cas %v from %v", o.Value, o.From)
	case PatchEnabled:
		what += fmt.Sprint(" ", !o.Value.Offline)
	default:
		what += " " + o.Value.String()
	}
	if o.Verb != read && o.Verb != finalRead {
		what += ": " + string(o.outcome)
	}
	return fmt.Sprintf("%9.4f %9.4f  node %d  %s", o.call.at.Seconds(), o.ret.at.Seconds(), o.node, what)
}
