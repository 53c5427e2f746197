package historytest

import (
	"math/rand/v2"
	"time"
)

// script is what clients do with one key. Scripts are short, and each run has a new key, because a
// later write would hide the outcome of an earlier one.
type script struct {
	name    string
	kind    Kind
	clients int // number of clients that run it concurrently
	run     func(*client)
}

// registerDeregister catches a registration that is retried at the new owner and then applied late
// by the old one. It uses a single node, because otherwise the fault would often block the
// deregistration too.
var registerDeregister = script{"register, deregister through one node", Instance, 1, func(c *client) {
	node := c.node
	c.write(Put)
	c.node = node
	c.write(Delete)
}}

var scripts = []script{
	{"publish, delete", Config, 1, func(c *client) { c.write(Put); c.write(Delete) }},
	{"publish, roll back", Config, 1, func(c *client) {
		first := c.write(Put)
		c.write(Put)
		c.send(Request{Verb: Put, Value: first})
	}},
	{"casMd5", Config, 3, func(c *client) {
		for range 2 {
			if from, ok := c.read(); ok && from != (Value{}) {
				c.send(Request{Verb: CAS, Value: c.fresh(), From: from})
			} else {
				c.write(Put)
			}
		}
	}},
	{"casMd5 after a rollback", Config, 1, func(c *client) {
		first, second := c.write(Put), c.write(Put)
		c.send(Request{Verb: CAS, Value: first, From: second})
		c.send(Request{Verb: CAS, Value: second, From: second})
	}},
	{"register, deregister", Instance, 1, func(c *client) { c.write(Put); c.write(Delete) }},
	{"register again", Instance, 1, func(c *client) {
		first := c.write(Put)
		c.anyOf(1, Put, Delete)
		c.send(Request{Verb: Put, Value: first})
	}},
	{"offline, patch weight", Instance, 1, func(c *client) {
		c.write(Put)
		c.send(Request{Verb: Override, Value: Value{c.fresh().N, true}})
		c.anyOf(3, PatchWeight)
	}},
	{"mixed", Instance, 2, func(c *client) { c.anyOf(3, Put, Put, Delete, Override, PatchWeight, PatchEnabled) }},
	{"create, rename, delete", Namespace, 1, func(c *client) { c.write(Create); c.anyOf(2, Create, Rename); c.write(Delete) }},
}

// maxKeyAge ends a script well before the override of a deregistered instance expires (60 s).
const maxKeyAge = 30 * time.Second

// client runs a script. It switches to a different node after each write.
type client struct {
	load  *Load
	key   *record
	rand  *rand.Rand
	node  int           // receives the next request
	think time.Duration // the longest pause after a write; 0 for none
}

// fresh returns a value that the key has not had.
func (c *client) fresh() Value { return Value{N: int(c.key.values.Add(1))} }

// write sends a fresh value, and returns it.
func (c *client) write(verb Verb) Value {
	v := c.fresh()
	v.Offline = (verb == Override || verb == PatchEnabled) && c.rand.IntN(2) == 0
	c.send(Request{Verb: verb, Value: v})
	return v
}

// anyOf sends n writes with random verbs.
func (c *client) anyOf(n int, verbs ...Verb) {
	for range n {
		c.write(verbs[c.rand.IntN(len(verbs))])
	}
}

// send sends a write, and reads it back from the node that acknowledged it.
func (c *client) send(r Request) {
	if time.Since(c.key.begun) > maxKeyAge {
		return
	}
	o := op{Request: r, node: c.node, call: c.load.now()}
	o.outcome = c.load.cluster.Write(c.node, c.key.Key, r)
	c.load.add(c.key, o)
	// Read back only sometimes, because over HTTP the read gives the next node time to catch up.
	if o.outcome == Acknowledged && c.rand.IntN(2) == 0 {
		c.read()
	}
	c.node = (c.node + 1 + c.rand.IntN(Nodes-1)) % Nodes
	if c.think > 0 {
		select {
		case <-time.After(time.Duration(c.rand.Int64N(int64(c.think)))):
		case <-c.load.stop:
		}
	}
}

func (c *client) read() (v Value, ok bool) {
	o := op{Request: Request{Verb: read}, node: c.node, outcome: Acknowledged, call: c.load.now()}
	if o.Value, ok = c.load.cluster.Read(c.node, c.key.Key); ok {
		c.load.add(c.key, o)
	}
	return o.Value, ok
}
