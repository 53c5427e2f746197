// Package cutover replaces all nodes of a Nacos 2.x or 3.x at once, and brings them back in the same
// way. One command runs on each machine, and they hold a two-phase commit:
//
//  1. Each checks and prepares its machine, and votes (vote.go has the rules, peers.go the transport).
//  2. The coordinator, the member with the lowest address, reads Java's services, and then their
//     changes (source.go). Each machine stages these batches in a store of its own (stage.go).
//  3. The coordinator announces the switch. Each machine kills Java and starts a server, which
//     installs the staged store. All stores are equal, so any majority serves.
//
// A machine that misses the decision keeps what it has staged. Its next run learns the outcome from
// the other machines. plan.go has the phases that a home goes through, resume.go what a command
// does in each, and resume_return.go what the steps of a return decide. docs/adr/0023-cutover.md shows
// the three tables, and has the reasons.
//
// Package machine manages the local server and its installation, and package copies the instances whose
// clients have yet to move. storage.go has what the caller provides of Nactor's server.
package cutover
