// Package dns answers DNS queries for the services of one namespace, from this node's replica.
// docs/dns.md has the rules for users.
//
//   - listen.go opens the ports and reads the queries; github.com/miekg/dns has the wire format.
//   - server.go decides who answers a query: zone.go, forward.go or nobody.
//   - names.go maps a name to a service, through index.go.
//   - records.go turns a service's instances into addresses and SRV targets.
//
// The server of miekg/dns starts a goroutine for each datagram, without a limit. Here one goroutine
// reads and answers all datagrams, within its share of a core (share.go), and the kernel drops the excess.
// Only a query that waits for an upstream server gets a goroutine.
package dns
