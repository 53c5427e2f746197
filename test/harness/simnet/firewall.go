package simnet

// Port is a TCP or UDP port of a host.
type Port uint16

// The ports between nodes, if server.port is the default.
const (
	HTTPPort   Port = 8848
	RaftPort   Port = 7848
	ActorPort  Port = 9849
	GossipPort Port = 9850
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
