package javanodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
)

const (
	// prepareTimeout leaves the other parts of the node some of the 30 s of a graceful stop.
	prepareTimeout = 24 * time.Second
	// joinTimeout limits the requests to the Java nodes' raft group.
	joinTimeout = 10 * time.Second
	// noticeFile is what bin/shutdown.sh prints after the stop.
	noticeFile = "data/downgrade-notice"
	// joinNotice names JRaft's snapshot interval. After two snapshots, the leader can no longer send the
	// entries that the node has missed, and a node does not list what it gets by a snapshot.
	joinNotice = "To downgrade this node, start Java within 30 minutes. " +
		"If it starts later, restart it once it serves, and run nactor upgrade return.\n"
)

// PrepareDowngrade lets a Java node start in this home in place of the stopping server, as in the
// downgrade steps of the Nacos manual.
func (m *Mirror) PrepareDowngrade(ctx context.Context) {
	if !m.Existed() || m.Decision().Closed() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	err := m.PrepareForJava(ctx)
	if distro.HasStore(m.Settings.Home) {
		err = errors.Join(err, m.prepareHome(ctx))
	}
	if err != nil {
		const warning = "cannot prepare for a manual downgrade; to downgrade, use nactor upgrade return"
		m.Observer.Logger.Warn(warning, "err", err)
		m.notify(fmt.Sprintf("Warning: %s: %v\n", warning, err))
	}
}

func (m *Mirror) notify(text string) {
	_ = os.WriteFile(filepath.Join(m.Settings.Home, noticeFile), []byte(text), 0o644) // the stop goes on regardless
}

// prepareHome writes the data with which a Java node serves at once, even if no other is left.
func (m *Mirror) prepareHome(ctx context.Context) error {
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
		if err := distro.PrepareHome(ctx, home, store, nil); err != nil || !m.embedded() || len(m.local.Configs.Names()) == 0 {
			return err
		}
		return distro.ExpectConfigs(home)
	}
	snapshot, seated, joinErr := m.joinRaftGroup(ctx, store)
	if snapshot != nil && seated {
		store = nil // Java will unpack the snapshot, and list that
	}
	if err := errors.Join(joinErr, distro.PrepareHome(ctx, home, store, snapshot)); err != nil {
		return err
	}
	if !seated {
		return errors.New("too few members run to keep this one in the raft group, so Java would miss the persistent writes until its start")
	}
	m.notify(joinNotice)
	return distro.PrepareJoin(home)
}

// joinRaftGroup makes this node look like a Java node that is stopping: a peer of the raft group, with
// its current state.
func (m *Mirror) joinRaftGroup(ctx context.Context, base distro.Store) (snapshot *distro.Snapshot, seated bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	self := distro.MemberAt(m.Self).RaftAddress()
	var members []string
	for _, address := range m.listed() {
		members = append(members, distro.MemberAt(address).RaftAddress())
	}
	java := &handover.Cluster{Client: m.Client, Nodes: m.View.JavaNodes()}
	if len(java.Nodes) == 0 {
		return nil, false, errors.New("the Java nodes lead, but none of them responds")
	}
	err = java.WithLeader(ctx, "join the raft group of the Java nodes", func(leader string) (err error) {
		if seated, err = m.Witness.ReserveSeat(ctx, leader, self, members); err == nil {
			snapshot, err = m.Witness.CopyLog(ctx, leader, self, base)
		}
		return err
	})
	return snapshot, seated, err
}
