package javanodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

const (
	// prepareTimeout leaves the other parts of the node some of the 30 s of a graceful stop.
	prepareTimeout = 24 * time.Second
	// raftTimeout is how long work on the Java nodes' raft group may make no progress.
	raftTimeout = 10 * time.Second
	// releaseInterval is the time between attempts to release the seats of the last stop.
	releaseInterval = 2 * time.Second

	// noticeFile is what bin/shutdown.sh prints after the stop.
	noticeFile = "data/downgrade-notice"
	// joinNotice names JRaft's snapshot interval. After two snapshots, the leader can no longer send the
	// entries that the node has missed, and a node does not list what it gets by a snapshot.
	joinNotice = "To downgrade this node, start Java within 30 minutes. " +
		"If it starts later, restart it once it serves, and run nactor upgrade return."
	// seatsFile lists the peers that stops of this node have added to the raft group.
	seatsFile = "data/downgrade-seats"
)

// PrepareDowngrade lets a Java node start in this home in place of the stopping server, as in the
// downgrade steps of the Nacos manual. That needs complete data. In any case, it lets the Java nodes do
// without the server's vote.
func (m *Mirror) PrepareDowngrade(ctx context.Context, complete bool) {
	if !m.Existed() || m.Decision().Closed() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	var err error
	hadJava := distro.HasStore(m.Settings.Home)
	if complete {
		err = m.PrepareForJava(ctx)
	} else if hadJava {
		err = errors.New("this node was not ready")
	}
	var d distro.Departure
	if complete && hadJava {
		err = errors.Join(err, m.prepareHome(ctx, &d))
	} else if m.Lead() && len(m.View.JavaNodes()) > 0 {
		if err := m.withLeader(ctx, "leave", func(ctx context.Context, leader string) error { return m.leave(ctx, leader, false, &d) }); err != nil {
			m.warn("the Java nodes may have no quorum without this node", err)
		}
	}
	if len(d.Added) > 0 {
		err = errors.Join(err, m.appendLine(seatsFile, strings.Join(d.Added, " ")))
	}
	if len(d.Dropped) > 0 {
		m.warn("stopped nodes have lost their seats in the raft group of the Java nodes; to downgrade them, use nactor upgrade return",
			fmt.Errorf("no node runs at %s (raft port)", strings.Join(d.Dropped, ", ")))
	}
	if d.NoQuorum {
		m.warn("the Java node has no quorum, and loses persistent writes until Nactor or Java runs here again",
			errors.New("its raft group has only these two peers"))
	}
	if err != nil {
		m.warn("cannot prepare for a manual downgrade; to downgrade, use nactor upgrade return", err)
	}
}

func (m *Mirror) warn(text string, err error) {
	m.Observer.Logger.Warn(text, "err", err)
	m.notify(fmt.Sprintf("Warning: %s: %v", text, err))
}

func (m *Mirror) notify(line string) {
	_ = m.appendLine(noticeFile, line) // the stop goes on regardless
}

// appendLine appends to a file in the home.
func (m *Mirror) appendLine(name, line string) error {
	f, err := os.OpenFile(filepath.Join(m.Settings.Home, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

// prepareHome writes the data with which a Java node serves at once, even if no other is left.
func (m *Mirror) prepareHome(ctx context.Context, d *distro.Departure) error {
	log, home := m.Observer.Logger, m.Settings.Home
	log.Info("writing the persistent services to the files of the Java node, for a downgrade")
	store, skipped, err := distro.StoreOf(m.Reader, m.Switches())
	if err != nil {
		return err
	}
	if len(skipped) > 0 {
		log.Warn("a Java node could not store these services, because of their names", "services", skipped)
	}
	if !m.Lead() {
		if err := distro.PrepareHome(ctx, home, store, nil); err != nil || !m.EmbeddedStorage() || len(m.local.Configs.Names()) == 0 {
			return err
		}
		return distro.ExpectConfigs(home)
	}
	// Make this node look like a Java node that is stopping: a peer of the raft group, with its current state.
	var snapshot *distro.Snapshot
	joinErr := m.withLeader(ctx, "join", func(ctx context.Context, leader string) (err error) {
		if err = m.leave(ctx, leader, true, d); err != nil {
			return err
		}
		if snapshot, err = m.Witness.CopyLog(ctx, leader, m.raftAddress(), store); err != nil || !d.Seated {
			return err
		}
		// Another node may have been releasing the seat just when this one found it.
		peers, err := distro.RaftPeers(ctx, leader, distro.PersistentGroup)
		if err == nil && !slices.Contains(peers, m.raftAddress()) {
			err = errors.New("another node has removed this one")
		}
		return err
	})
	if joinErr == nil && d.Seated {
		store = nil // Java will unpack the snapshot, and list that
		joinErr = snapshot.Store.AddEphemeral(m.Reader)
	}
	switch err := errors.Join(joinErr, distro.PrepareHome(ctx, home, store, snapshot)); {
	case err != nil:
		return err
	case d.Seated:
		m.notify(joinNotice)
		return distro.PrepareJoin(home)
	case len(m.MemberAddresses()) == 2: // nothing is wrong, and it is so at every restart
		m.notify("To downgrade this node of a two-node cluster, use nactor upgrade return.")
		return nil
	}
	return errors.New("too few members that can vote in its place run to keep this one in the raft group, " +
		"so Java would miss the persistent writes until its start")
}

func (m *Mirror) raftAddress() string { return distro.MemberAt(m.Self).RaftAddress() }

func (m *Mirror) leave(ctx context.Context, leader string, wantsSeat bool, d *distro.Departure) error {
	var members []string
	for _, address := range m.MemberAddresses() {
		members = append(members, distro.MemberAt(address).RaftAddress())
	}
	return m.Witness.Leave(ctx, leader, m.raftAddress(), members, wantsSeat, d)
}

// withLeader calls try with the leader of the Java nodes' raft group, until it succeeds or stalls.
func (m *Mirror) withLeader(ctx context.Context, verb string, try func(ctx context.Context, leader string) error) error {
	java := &handover.Cluster{Client: m.Client, Nodes: m.View.JavaNodes()}
	if len(java.Nodes) == 0 {
		return errors.New("the Java nodes lead, but none of them responds")
	}
	ctx, cancel := progress.WithTimeout(ctx, raftTimeout)
	defer cancel()
	return java.WithLeader(ctx, verb+" the raft group of the Java nodes", func(leader string) error { return try(ctx, leader) })
}

// cancelDowngrade undoes [Mirror.PrepareDowngrade], because Nactor has started instead of Java. It
// returns when that is complete or ctx is done.
func (m *Mirror) cancelDowngrade(ctx context.Context) {
	log, home := m.Observer.Logger, m.Settings.Home
	_ = os.Remove(filepath.Join(home, noticeFile)) // bin/shutdown.sh removes it too
	if err := distro.CancelJoin(home); err != nil {
		log.Warn("cannot delete the outdated files for a manual downgrade; to downgrade, use nactor upgrade return", "err", err)
	}
	name := filepath.Join(home, seatsFile)
	info, statErr := os.Stat(name)
	added, err := os.ReadFile(name)
	if statErr != nil || err != nil {
		return
	}
	for javaRan := distro.LastRan(home).After(info.ModTime()); !javaRan && (m.Lead() || !m.Existed()); {
		if wake.Sleep(ctx, releaseInterval) != nil || m.Witness.Leaving() {
			return
		}
		var err error
		if leaderErr := m.withLeader(ctx, "leave", func(ctx context.Context, leader string) error {
			err = distro.ReleaseSeats(ctx, leader, m.raftAddress(), strings.Fields(string(added)))
			return nil // this loop retries, at a lower rate
		}); leaderErr == nil && err == nil {
			break
		}
	}
	if !m.Witness.Leaving() { // otherwise it may list new seats
		_ = os.Remove(name) // the next start tries again
	}
}
