package node

import "nactor/internal/sys/network"

// Environment replaces what cannot run in virtual time, so that test/sim can start this node. The
// zero value is the real machine.
type Environment struct {
	Network network.Network
}
