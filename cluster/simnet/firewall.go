package simnet

// Port is one of the ports on which a host listens.
type Port string

// The ports of a host.
const (
	ActorPort  Port = "actor"
	GossipPort Port = "gossip"
)

// Action is what a firewall does with traffic.
type Action string

// The actions of a firewall.
const (
	accept  Action = ""
	Discard Action = "drop"   // dials time out; see also BufferDuringCuts
	Refuse  Action = "refuse" // dials fail immediately, as if the process were dead
)

// rule selects the traffic from one host to a port of another.
type rule struct {
	route
	port Port
}

// Block stops the traffic from one host to a port of another, until Heal. Connections that the
// other host dials are not affected.
func (n *Network) Block(from, to string, port Port, action Action) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.firewall[rule{route{from, to}, port}] = action
}

// action returns what happens to traffic to a port. The caller holds the lock.
func (n *Network) action(from, to string, port Port) Action {
	return n.firewall[rule{route{from, to}, port}]
}
