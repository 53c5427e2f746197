// Package fsm is the state machine of one service. It implements the data models of Nacos 1.x
// and 2.0, and each [State] uses one of them. (They have nothing to do with the versions of the
// HTTP API.)
//
// It has no clock, goroutines or I/O: [State.Step] takes a command and returns its effects, and
// [naming.Tick] applies timeouts.
//
// The data models differ as follows:
//
//	                            1.x                               2.0
//	instance identity           ip:port:cluster                   ip:port (see [naming.Twins])
//	operator's change           edits the registration; lost      is a separate override;
//	                            on re-registration                survives re-registration
//	names                       are validated                     may have any characters
//	removing a service that     allowed; instances return with    rejected
//	has instances               their next heartbeat
//	weight below 0.01           raised to 0.01                    unchanged
//	heartbeats                  name a cluster                    name an ip:port
//	re-registering a            keeps its health                  takes the health in the request
//	persistent instance
//	protect threshold           applies to every service          needs metadata (see [naming.View])
//	error messages              as in 1.4.2                       as in 2.0.3
//
// Deliberate differences from Nacos 1.4.2: operators identify an instance by ip:port:cluster, their
// changes do not count as heartbeats, and a service that an operator created is kept when it is
// empty.
package fsm
