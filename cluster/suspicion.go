package cluster

import (
	"net"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"
)

const (
	redialInterval  = 100 * time.Millisecond
	clearAfterDials = 10
)

// suspicion is what this node knows of a process after a connection to it broke.
type suspicion uint8

const (
	unsuspected suspicion = iota
	probing               // its port is being dialed; it stays in the ring
	refusing              // its port refused the last dial; it is out of the ring
)

// Suspect reports that a connection to a member broke. Its port is then probed, and if it refuses
// connections, the member leaves the ring before gossip detects the failure.
func (m *Membership) Suspect(id string) {
	member := m.Members().Find(id)
	if member == nil || !member.Up() || m.cfg.Refused == nil || id == m.cfg.Self.ID {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.suspects[member.Process] == unsuspected {
		m.suspects[member.Process] = probing
		m.wg.Go(func() { m.probeSuspect(member) })
	}
}

// SetUnresponsive records that a member has stopped, or resumed, acknowledging messages. An
// unresponsive member leaves the ring without waiting for gossip, which takes several times as long
// on a node that is partitioned from all others.
func (m *Membership) SetUnresponsive(id string, unresponsive bool) {
	member := m.Members().Find(id)
	if member == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if unresponsive {
		m.unresponsive[member.Process] = true
	} else {
		delete(m.unresponsive, member.Process)
	}
	m.wake.Send()
}

// probeSuspect dials a suspect until clearAfterDials dials in a row were not refused, or gossip
// declares it dead. One dial is not enough: a dying process may close its connections before its
// listener.
func (m *Membership) probeSuspect(member *Member) {
	t := time.NewTicker(redialInterval)
	defer t.Stop()
	for successes := 0; ; {
		refused := m.cfg.Refused(member) && (m.cfg.Relayed == nil || !m.cfg.Relayed(member.ID))
		state := probing
		successes++
		if refused {
			state = refusing
			successes = 0
		}
		done := successes >= clearAfterDials || (refused && !m.aliveInGossip(member.Process))
		m.mu.Lock()
		changed := m.suspects[member.Process] != state
		m.suspects[member.Process] = state
		if done {
			delete(m.suspects, member.Process)
		}
		m.mu.Unlock()
		if changed {
			m.wake.Send()
		}
		if done {
			return
		}
		select {
		case <-t.C:
		case <-m.ctx.Done():
			return
		}
	}
}

// aliveInGossip reports whether gossip considers a process alive.
func (m *Membership) aliveInGossip(process string) bool {
	return slices.ContainsFunc(m.serf.Members(), func(s serf.Member) bool {
		return s.Name == process && s.Status == serf.StatusAlive
	})
}

// Ping probes a member directly and reports whether it responded within probeTimeout.
func (m *Membership) Ping(member *Member) bool { return m.ping(member) != nil }

// ping returns the address at which a member has responded, or nil.
func (m *Membership) ping(member *Member) net.Addr {
	for _, s := range m.serf.Members() {
		if s.Name == member.Process {
			addr := &net.UDPAddr{IP: s.Addr, Port: int(s.Port)}
			if _, err := m.serf.Memberlist().Ping(s.Name, addr); err == nil {
				return addr
			}
			break
		}
	}
	return nil
}

// PingAndSync is like Ping, and then fetches the member's tags in the background. In a partition, gossip can
// spend all transmissions of an update on unreachable nodes.
func (m *Membership) PingAndSync(member *Member) bool {
	addr := m.ping(member)
	if addr == nil {
		return false
	}
	select {
	case m.toSync <- member.Process + "/" + addr.String(): // the transport selects a tunnel by name
	default:
	}
	return true
}

func (m *Membership) syncLoop() {
	for {
		select {
		case addr := <-m.toSync:
			_, _ = m.serf.Memberlist().Join([]string{addr}) // the next ping retries
		case <-m.ctx.Done():
			return
		}
	}
}
