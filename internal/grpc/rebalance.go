package grpc

import (
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// maxMoves is how many clients are asked to reconnect at each tick of the monitor.
	maxMoves = 100
	// minMoveAge lets a client finish what it does after it has connected.
	minMoveAge = 5 * time.Second
	// returnWindow is the time within which a moved client that connects again counts as having come back.
	returnWindow = 5 * time.Minute
)

// rebalance reports how many more clients this node accepts, and moves those that should reconnect.
func (s *Server) rebalance(clients []*client, ready bool, now time.Time) {
	control, vacancies := s.cfg.Admission, math.MaxInt32
	if total := s.MaxClients(); total > 0 {
		vacancies = max(total-len(clients), 0)
	}
	if !ready || s.stopping() {
		control.SetVacancies(0)
		return
	}
	control.SetVacancies(vacancies)
	s.moveClients(clients, control.Surplus(), now)
}

// moveClients asks clients to reconnect: a surplus that another node should take, and those whose SDK then
// repeats a rejected request, once that would be admitted. It names no node, because of load balancers. A
// client that comes back is not shed again.
func (s *Server) moveClients(clients []*client, surplus int, now time.Time) {
	s.moved.prune(now, returnWindow)
	control, moves := s.cfg.Admission, maxMoves
	settled := func(c *client) bool { return now.Sub(c.connectedAt) >= minMoveAge }
	var candidates []*client
	for _, c := range clients {
		switch {
		case c.resetAt.Load() != 0:
			surplus--
		case c.incomplete.Load() && moves > 0 && settled(c) && c.resumes() && control.HasRoomFor(c.transport.remote.Addr()):
			c.move(now)
			moves--
		case surplus > 0 && !c.cameBack && c.resumes() && c.redoesAtOnce():
			candidates = append(candidates, c)
		}
	}
	// The newest are those that another node has lost. They are worth waiting for: the others would move needlessly.
	slices.SortFunc(candidates, func(a, b *client) int { return b.connectedAt.Compare(a.connectedAt) })
	candidates = slices.DeleteFunc(candidates[:max(min(len(candidates), surplus), 0)], func(c *client) bool { return !settled(c) })
	for _, c := range candidates[:min(len(candidates), moves)] {
		c.move(now)
		s.shed.Add(1)
		if s.shedLog.Allow(now, time.Minute) {
			s.cfg.Logger.Info("shedding 2.x clients, because another node has more memory free", "clients", len(clients))
		}
	}
}

// MaxClients returns the limit on clients, or 0 if there is none.
func (s *Server) MaxClients() int { return max(s.cfg.Limits().Total, 0) }

// Shed returns how many clients have been asked to move to a node with more room.
func (s *Server) Shed() int64 { return s.shed.Load() }

func (c *client) move(now time.Time) {
	c.server.moved.first(c.application(), now)
	c.transport.holding.ExpectReturn()
	c.reset("", "")
}

// application identifies the client across its connections, as far as that is possible.
func (c *client) application() string {
	return c.transport.remoteIP + " " + c.ip + " " + c.labels["module"]
}

// resumes reports whether the client's SDK restores all that it has after a reconnect. Older ones for Go and
// Python take five minutes to listen again, and some newer ones report the same version. The Python SDK 2.0
// fails to repeat a batch.
func (c *client) resumes() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.HasPrefix(c.version, javaSDK) ||
		len(c.configs) == 0 && !(c.batched.Load() && strings.HasPrefix(c.version, pythonSDK+"Client:v2."))
}

// redoesAtOnce reports whether the client's SDK is known to register and subscribe again right after a
// reconnect. The Python SDK 3 waits for a timer of 30 s, and misses all changes meanwhile.
func (c *client) redoesAtOnce() bool {
	prompt := []string{javaSDK, goSDK, rustSDK, pythonSDK + "Client:v2.", benchClient}
	return slices.ContainsFunc(prompt, func(sdk string) bool { return strings.HasPrefix(c.version, sdk) })
}
