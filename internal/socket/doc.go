// Package socket makes reading from and writing to TCP connections cheaper, where the system allows it.
//
// The runtime treats each such call as one that may block, though on its sockets none does. It has a thread watch the call, and
// takes the processor away from one that lasts 20 µs, as a write to a busy network does. That is about a twentieth of what a heartbeat costs.
package socket
