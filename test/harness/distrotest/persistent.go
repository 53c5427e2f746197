package distrotest

import (
	"maps"
	"math"
	"slices"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

// Settings are the settings of a service.
type Settings struct {
	ProtectThreshold float64
	Metadata         map[string]string
	Clusters         map[string]map[string]string // metadata by cluster name
	Unchecked        []string                     // the clusters with the health checker NONE; the others have TCP
}

// setCluster sets a cluster's settings, and leaves copies of s unchanged.
func (s *Settings) setCluster(name string, metadata map[string]string, unchecked bool) {
	clusters := map[string]map[string]string{}
	maps.Copy(clusters, s.Clusters)
	clusters[name] = metadata
	s.Clusters = clusters
	s.Unchecked = slices.DeleteFunc(slices.Clone(s.Unchecked), func(other string) bool { return other == name })
	if unchecked {
		s.Unchecked = append(s.Unchecked, name)
	}
}

// Service is the persistent state of a service, as in a node's files.
type Service struct {
	Settings
	Instances []distro.Instance
}

// logged is what the raft log says about a service. Its settings and its instances are separate
// entries. Their sequence numbers are zero if the log has none.
type logged struct {
	Service
	settingsSeq, instancesSeq, deletedSeq int
	before                                *logged // without the last entry
}

// entry returns what the log says about a service, up to a sequence number.
func (g *Raft) entry(k naming.Key, upTo int) logged {
	g.mu.Lock()
	defer g.mu.Unlock()
	e := g.services[k]
	for max(e.settingsSeq, e.instancesSeq, e.deletedSeq) > upTo {
		e = *e.before
	}
	return e
}

// writtenBy returns the sequence number of the last entry written by a time, and at least seq.
func (g *Raft) writtenBy(t time.Time, seq int) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	for seq < len(g.written) && !g.written[seq].After(t) {
		seq++
	}
	return seq
}

// write appends a change to the log, and to the files of the running nodes. It does nothing if there
// is no quorum.
func (g *Raft) write(k naming.Key, change func(e *logged, seq int)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.leader() == "" {
		return
	}
	before := g.services[k]
	g.written = append(g.written, time.Now())
	e, seq := before, len(g.written)
	change(&e, seq)
	e.before = &before
	g.services[k] = e
	for n := range g.following {
		n.store(k, e, seq-1)
	}
}

// follow brings a node's files up to date, and keeps them so until it stops.
func (g *Raft) follow(n *Node) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.following[n] = true
	for k, e := range g.services {
		n.store(k, e, 0)
	}
}

// running returns the nodes that apply the log.
func (g *Raft) running() []*Node {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.following))
}

// Snapshot simulates a snapshot of the leader. Like JRaft, it drops only the entries that the previous
// snapshot has too.
func (g *Raft) Snapshot() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.written) > g.snapshotSeq {
		g.droppedSeq, g.snapshotSeq = g.snapshotSeq, len(g.written)
	}
}

// Seed adds services to a running cluster, much faster than requests do. Their instances may be of
// both kinds. A service gets settings only if it has some, or persistent instances.
func Seed(nodes []*Node, services map[naming.Key]Service) {
	for k, s := range services {
		var ephemeral, persistent []distro.Instance
		for _, in := range s.Instances {
			if in.Ephemeral {
				ephemeral = append(ephemeral, in)
			} else {
				persistent = append(persistent, in)
			}
		}
		if persistent != nil || s.ProtectThreshold != 0 || s.Metadata != nil || s.Clusters != nil {
			nodes[0].Raft.write(k, func(e *logged, seq int) {
				e.Service, e.settingsSeq, e.instancesSeq = Service{s.Settings, persistent}, seq, seq
			})
		}
		for _, n := range nodes {
			if ephemeral != nil {
				n.mu.Lock()
				n.put(k, ephemeral)
				n.mu.Unlock()
			}
		}
	}
}

func (g *Raft) delete(k naming.Key) {
	g.write(k, func(e *logged, seq int) { *e = logged{deletedSeq: seq} })
}

func (g *Raft) keys() []naming.Key {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Collect(maps.Keys(g.services))
}

// The methods below need n.mu.

// persistent returns a service as the node lists it.
func (n *Node) persistent(k naming.Key) (s Service, listed bool) {
	return n.persistentAt(k, n.listedUpTo())
}

// persistentAt returns a service from the node's files, and from the log entries since it began to
// use the raft group. An entry with the settings also makes it load the instances.
func (n *Node) persistentAt(k naming.Key, upTo int) (s Service, listed bool) {
	s, listed = n.files[k]
	if !n.persistentReady && !n.raftFirst {
		return s, listed
	}
	e := n.Raft.entry(k, upTo)
	if e.deletedSeq > n.missedUpTo {
		s, listed = Service{}, false
	}
	rewritten := e.settingsSeq > n.missedUpTo
	if rewritten {
		s.Settings, listed = e.Settings, true
	}
	if n.ownSettings[k] > upTo {
		s.Settings = n.Raft.entry(k, n.ownSettings[k]).Settings
	}
	_, ephemeral := n.services[k]
	if e.instancesSeq > 0 && (rewritten || e.instancesSeq > n.missedUpTo && (listed || ephemeral)) {
		s.Instances = e.Instances
	}
	return s, listed
}

// dropList removes the ephemeral instances of a service. If it has persistent ones, the service stays,
// even if the node knew it only from that list.
func (n *Node) dropList(k naming.Key) {
	s, listed := n.persistentAt(k, math.MaxInt)
	if e := n.Raft.entry(k, math.MaxInt); !listed && e.instancesSeq > e.deletedSeq {
		files := map[naming.Key]Service{k: s}
		maps.Copy(files, n.files) // it may be shared
		n.files = files
	}
	delete(n.services, k)
}

// has reports whether the node has a service, persistent or not, even if it does not list it yet.
func (n *Node) has(k naming.Key) bool {
	_, listed := n.persistentAt(k, math.MaxInt)
	_, ephemeral := n.services[k]
	return listed || ephemeral
}

// writeSettings changes the settings that the node has, and writes them to the log. Like Nacos, it changes
// the service in its memory first, so it shows them without [Quirks.ListLag].
func (n *Node) writeSettings(k naming.Key, change func(*Settings)) {
	s, _ := n.persistentAt(k, math.MaxInt)
	change(&s.Settings)
	n.Raft.write(k, func(e *logged, seq int) { e.Settings, e.settingsSeq, n.ownSettings[k] = s.Settings, seq, seq })
}

// writeInstances changes the instances in the node's store, and writes them all to the log.
func (n *Node) writeInstances(k naming.Key, change func([]distro.Instance) []distro.Instance) {
	n.Raft.write(k, func(e *logged, seq int) {
		if e.instancesSeq == 0 && e.deletedSeq == 0 {
			e.Instances = n.files[k].Instances
		}
		e.Instances, e.instancesSeq = change(e.Instances), seq
	})
}

// clean deletes the services that the node owns and has listed as empty for a while, in the whole
// cluster.
func (n *Node) clean() {
	ring := n.ring()
	for _, k := range n.serviceKeys("") {
		empty := n.responsible(ring, k) && len(n.allInstances(k)) == 0
		n.mu.Lock()
		switch since, known := n.emptySince[k]; {
		case !empty:
			delete(n.emptySince, k)
		case !known:
			n.emptySince[k] = time.Now()
		case n.persistentReady && time.Since(since) > n.timing.Clean:
			delete(n.emptySince, k)
			n.Raft.delete(k)
		}
		n.mu.Unlock()
	}
}
