package grpc

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/admission"
	"nactor/internal/auth"
)

// A Java client can leave a connection unasked: if it was redirected, and lost its connection before
// it found another, it reconnects twice in a row. So a closed connection's last confirmation is
// announced to all nodes, which revoke it on the connections that may be its successor. A client
// ignores the notification of a config that it does not have.

// announceDelays are the times after a close at which its revocation is announced. A message can get
// lost, and a successor can connect late or be replaced too.
var announceDelays = [...]time.Duration{0, 2 * time.Second, 8 * time.Second, 30 * time.Second}

const (
	maxSuccessorAge = time.Minute
	// firstBatchTimeout is how long a connection takes to listen, unless it has nothing to listen to.
	firstBatchTimeout = time.Second

	maxPendingConfigs   = 200_000 // of the revocations that a node has yet to announce
	maxAnnouncedConfigs = 1000    // in one revocation; a message ends once it has as many
	maxInherited        = 256     // revocations that wait to be sent to one client
)

// revocation is a [confirmation] of a closed connection.
type revocation struct {
	Client     string       `json:"client"` // see [client.lineage]
	Configs    []configName `json:"configs"`
	HadChanges bool         `json:"hadChanges,omitempty"`
}

// lineage is what the successive connections of a client have in common. Behind a load balancer, the
// peer's address is not.
func (c *client) lineage() string {
	return strings.Join([]string{c.clientIP(), c.version, c.app, c.tenant, c.labels["module"], c.labels["taskId"]}, " ")
}

// revocationQueue holds the revocations until their last announcement.
type revocationQueue struct {
	mu      sync.Mutex
	pending []*pendingRevocation
	configs int
}

type pendingRevocation struct {
	revocation
	closedAt  time.Time
	announced int // times
}

// add queues the last confirmation of a closed connection, unless the queue is full.
func (q *revocationQueue) add(c *client) {
	last := c.endConfirmations()
	q.mu.Lock()
	defer q.mu.Unlock()
	for names := range slices.Chunk(last.configs, maxAnnouncedConfigs) {
		if q.configs >= admission.Scaled(maxPendingConfigs, 8<<10) {
			return
		}
		q.configs += len(names)
		q.pending = append(q.pending, &pendingRevocation{revocation: revocation{c.lineage(), names, last.hadChanges}, closedAt: time.Now()})
	}
}

// takeDue returns the revocations to announce now.
func (q *revocationQueue) takeDue() (due []revocation) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pending = slices.DeleteFunc(q.pending, func(p *pendingRevocation) bool {
		if time.Since(p.closedAt) >= announceDelays[p.announced] {
			due = append(due, p.revocation)
			p.announced++
		}
		done := p.announced == len(announceDelays)
		if done {
			q.configs -= len(p.Configs)
		}
		return done
	})
	return due
}

// announceRevocations applies the due revocations on this node, and sends them to the others.
func (s *Server) announceRevocations() {
	due := s.revocations.takeDue()
	s.applyRevocations(due)
	for len(due) > 0 && s.cfg.Announce != nil {
		n := 0
		for configs := 0; n < len(due) && configs < maxAnnouncedConfigs; n++ {
			configs += len(due[n].Configs)
		}
		encoded, _ := json.Marshal(due[:n]) // cannot fail for strings
		s.cfg.Announce(encoded)
		due = due[n:]
	}
}

// ReceiveRevocations takes what another node has passed to [Config.Announce].
func (s *Server) ReceiveRevocations(encoded []byte) {
	var all []revocation
	if json.Unmarshal(encoded, &all) == nil {
		s.applyRevocations(all)
	}
}

func (s *Server) applyRevocations(all []revocation) {
	if len(all) == 0 {
		return
	}
	byClient := map[string][]revocation{}
	for _, r := range all {
		byClient[r.Client] = append(byClient[r.Client], r)
	}
	for _, c := range s.allClients() {
		if c.confirmsLate() && time.Since(c.connectedAt) < maxSuccessorAge {
			c.inherit(byClient[c.lineage()])
		}
	}
}

// inherit queues the revocations of connections that may have preceded this one.
func (c *client) inherit(all []revocation) {
	if len(all) == 0 {
		return
	}
	c.mu.Lock()
	c.inherited = append(c.inherited, all[:min(len(all), maxInherited-len(c.inherited))]...)
	c.mu.Unlock()
	c.wake()

	// Only a request shows which configs a client may hear of. One that has marked them all sends none,
	// but it listens again after a reconnect.
	_, identified := c.reader()
	silent := !identified && time.Since(c.connectedAt) >= firstBatchTimeout
	mayStaySilent := slices.ContainsFunc(all, func(r revocation) bool { return !r.HadChanges })
	if silent && mayStaySilent && !c.sentAway() {
		c.reset("", "")
	}
}

// reader returns the client's account, and false if it needs one and has not shown any yet.
func (c *client) reader() (auth.Identity, bool) {
	if id := c.account.Load(); id != nil {
		return *id, true
	}
	return auth.Identity{}, !c.server.cfg.Access.Required()
}

// nextRevocation returns the notification of an inherited config that the client does not listen to, or nil.
func (c *client) nextRevocation() *message {
	account, identified := c.reader()
	c.mu.Lock()
	defer c.mu.Unlock()
	for identified && len(c.inherited) > 0 {
		r := &c.inherited[0]
		if len(r.Configs) == 0 {
			c.inherited = slices.Delete(c.inherited, 0, 1)
			continue
		}
		name := r.Configs[0]
		r.Configs = r.Configs[1:]
		if c.configs[name.key()] == nil && c.server.canRead(account, name.resource()) {
			return c.server.revocationOf(name)
		}
	}
	return nil
}
