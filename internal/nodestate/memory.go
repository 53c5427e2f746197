package nodestate

// Memory is a node's memory, in shares of its limit, as the other nodes learn it.
type Memory struct {
	Usage float64 // 0 if that is low
	// Connections is the part of Usage that its connections and their subscriptions hold. Unlike the
	// registry, it would move to another node with the clients.
	Connections float64
	Room        int // for more 2.x clients
}
