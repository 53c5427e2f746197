package javanodes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/naming"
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
	joinNotice = "In any case, start Java within 30 minutes. " +
		"If it starts later, restart it once it serves, and run nactor upgrade return."
	// leaseNotice names [startupLease].
	leaseNotice = "To downgrade this node, Java must serve within 3 minutes: live instances are protected only that long. " +
		"If it needs longer, use nactor upgrade return."
	// firstNotice is for the first Java node, which gets its instances from Nactor nodes.
	firstNotice = "If you start Java here, live instances are protected for as long as the other Nactor nodes serve."
	// lockedNotice follows [javahome.DisableDefaultAdmin].
	lockedNotice = "Java would get its users from the other Nactor nodes. To start it without those, enable its administrator in conf/schema.sql."
	// deletionsNotice refers to [javahome.EarlyDeletions].
	deletionsNotice = "Java would ignore the deletion of a config that it does not have yet. Once it leads, nactor upgrade return names those."
	// seatsFile lists the peers that stops of this node have added to the raft group.
	seatsFile = "data/downgrade-seats"
)

// Downgrade prepares the home of a stopping node, and the other nodes, for a Java node that an operator
// may start there.
type Downgrade struct {
	View     *mixed.View
	Logger   *slog.Logger
	Self     string // this node's ip:port, as in the member list
	Client   *distro.Client
	Witness  *distro.Witness
	Failback *Failback
	Guard    *Guard

	Reader     naming.Reader
	Switches   func() *naming.Switches
	HasConfigs func() bool
}

// Prepare lets a Java node start in this home in place of the stopping server, as in the
// downgrade steps of the Nacos manual. That needs complete data. In any case, it lets the Java nodes do
// without the server's vote.
func (dg *Downgrade) Prepare(ctx context.Context, complete bool) {
	if !dg.View.MayReturn() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	var err error
	hadJava := distro.HasStore(dg.View.Settings.Home)
	if complete {
		dg.Failback.Await(ctx)
		err = dg.Guard.PrepareForJava(ctx, javahome.ReturnAnnounced(dg.View.Settings.Home))
	} else if hadJava {
		err = errors.New("this node was not ready")
	}
	var d distro.Departure
	if complete && hadJava {
		err = errors.Join(err, dg.prepareHome(ctx, &d))
	} else if dg.View.Lead() && len(dg.View.JavaNodes()) > 0 {
		if err := dg.withLeader(ctx, "leave", func(ctx context.Context, leader string) error { return dg.leave(ctx, leader, false, &d) }); err != nil {
			dg.warn("the Java nodes may have no quorum without this node", err)
		}
	}
	if len(d.Added) > 0 {
		err = errors.Join(err, dg.appendLine(seatsFile, strings.Join(d.Added, " ")))
	}
	if len(d.Dropped) > 0 {
		dg.warn("stopped nodes have lost their seats in the raft group of the Java nodes; to downgrade them, use nactor upgrade return",
			fmt.Errorf("no node runs at %s (raft port)", strings.Join(d.Dropped, ", ")))
	}
	if d.NoQuorum {
		dg.warn("the Java node has no quorum, and loses persistent writes until Nactor or Java runs here again",
			errors.New("its raft group has only these two peers"))
	}
	if err != nil {
		dg.warn("cannot prepare for a manual downgrade; to downgrade, use nactor upgrade return", err)
	}
}

func (dg *Downgrade) warn(text string, err error) {
	dg.Logger.Warn(text, "err", err)
	dg.notify(fmt.Sprintf("Warning: %s: %v", text, err))
}

func (dg *Downgrade) notify(line string) {
	_ = dg.appendLine(noticeFile, line) // the stop goes on regardless
}

// appendLine appends to a file in the home.
func (dg *Downgrade) appendLine(name, line string) error {
	f, err := os.OpenFile(filepath.Join(dg.View.Settings.Home, name), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

// prepareHome writes the data with which a Java node serves at once, even if no other is left.
func (dg *Downgrade) prepareHome(ctx context.Context, d *distro.Departure) error {
	log, home := dg.Logger, dg.View.Settings.Home
	log.Info("writing the persistent services to the files of the Java node, for a downgrade")
	store, skipped, err := distro.StoreOf(dg.Reader, dg.Switches())
	if err != nil {
		return err
	}
	if len(skipped) > 0 {
		log.Warn("a Java node could not store these services, because of their names", "services", skipped)
	}
	if !dg.View.Lead() {
		return dg.prepareFirstHome(ctx, store)
	}
	// Make this node look like a Java node that is stopping: a peer of the raft group, with its current state.
	var snapshot *distro.Snapshot
	joinErr := dg.withLeader(ctx, "join", func(ctx context.Context, leader string) (err error) {
		err = dg.leave(ctx, leader, true, d)
		if err != nil {
			return err
		}
		snapshot, err = dg.Witness.CopyLog(ctx, leader, dg.raftAddress(), store)
		if err != nil || !d.Seated {
			return err
		}
		// Another node may have been releasing the seat just when this one found it.
		peers, err := distro.RaftPeers(ctx, leader, distro.PersistentGroup)
		if err == nil && !slices.Contains(peers, dg.raftAddress()) {
			err = errors.New("another node has removed this one")
		}
		return err
	})
	if joinErr == nil && d.Seated {
		store = nil // Java will unpack the snapshot, and list that
		joinErr = snapshot.Store.AddEphemeral(dg.Reader)
	}
	switch err := errors.Join(joinErr, distro.PrepareHome(ctx, home, store, snapshot)); {
	case err != nil:
		return err
	case d.Seated:
		dg.notify(leaseNotice)
		dg.notify(joinNotice)
		return distro.PrepareJoin(home)
	case len(dg.View.MemberAddresses()) == 2: // nothing is wrong, and it is so at every restart
		dg.notify("To downgrade this node of a two-node cluster, use nactor upgrade return.")
		return nil
	}
	return errors.New("too few members that can vote in its place run to keep this one in the raft group, " +
		"so Java would miss the persistent writes until its start")
}

// prepareFirstHome is for a Java node that has no others to join.
func (dg *Downgrade) prepareFirstHome(ctx context.Context, store distro.Store) error {
	home, embedded := dg.View.Settings.Home, dg.View.EmbeddedStorage()
	dg.prepareFirst()
	if err := distro.PrepareHome(ctx, home, store, nil); err != nil {
		return err
	}
	switch {
	case embedded && dg.HasConfigs():
		dg.notify(deletionsNotice)
		return distro.ExpectConfigs(home)
	case !embedded && dg.View.Settings.Access.Required:
		if err := distro.PreloadAccounts(home); err != nil {
			dg.Logger.Warn("cannot prepare all of a manual downgrade", "err", err)
		}
	}
	return nil
}

// prepareFirst locks the first Java node, and says what to expect of it.
func (dg *Downgrade) prepareFirst() {
	if dg.View.EmbeddedStorage() && dg.View.Settings.Access.Required {
		if err := javahome.DisableDefaultAdmin(dg.View.Settings.Home); err != nil {
			dg.warn("Java would start here with its default password", err)
		} else {
			dg.notify(lockedNotice)
		}
	}
	if err := machine.DefaultCommand(dg.View.Settings.Home, true).CheckStartsEmpty(); err != nil && dg.View.EmbeddedStorage() {
		dg.notify("Before a downgrade, note that " + err.Error())
	}
	dg.notify(firstNotice)
}

func (dg *Downgrade) raftAddress() string { return distro.MemberAt(dg.Self).RaftAddress() }

func (dg *Downgrade) leave(ctx context.Context, leader string, wantsSeat bool, d *distro.Departure) error {
	var members []string
	for _, address := range dg.View.MemberAddresses() {
		members = append(members, distro.MemberAt(address).RaftAddress())
	}
	return dg.Witness.Leave(ctx, leader, dg.raftAddress(), members, wantsSeat, d)
}

// withLeader calls try with the leader of the Java nodes' raft group, until it succeeds or stalls.
func (dg *Downgrade) withLeader(ctx context.Context, verb string, try func(ctx context.Context, leader string) error) error {
	java := &Cluster{Client: dg.Client, Nodes: dg.View.JavaNodes()}
	if len(java.Nodes) == 0 {
		return errors.New("the Java nodes lead, but none of them responds")
	}
	ctx, cancel := progress.WithTimeout(ctx, raftTimeout)
	defer cancel()
	return java.WithLeader(ctx, verb+" the raft group of the Java nodes", func(leader string) error { return try(ctx, leader) })
}

// Cancel undoes [Downgrade.Prepare], because Nactor has started instead of Java. It
// returns when that is complete or ctx is done.
func (dg *Downgrade) Cancel(ctx context.Context) {
	log, home := dg.Logger, dg.View.Settings.Home
	_ = os.Remove(filepath.Join(home, noticeFile)) // bin/shutdown.sh removes it too
	if err := errors.Join(distro.CancelJoin(home), javahome.EnableDefaultAdmin(home)); err != nil {
		log.Warn("cannot delete the outdated files for a manual downgrade; to downgrade, use nactor upgrade return", "err", err)
	}
	name := filepath.Join(home, seatsFile)
	info, statErr := os.Stat(name)
	added, err := os.ReadFile(name)
	if statErr != nil || err != nil {
		return
	}
	for javaRan := distro.LastRan(home).After(info.ModTime()); !javaRan && (dg.View.Lead() || !dg.View.Existed()); {
		if wake.Sleep(ctx, releaseInterval) != nil || dg.Witness.Leaving() {
			return
		}
		var err error
		if leaderErr := dg.withLeader(ctx, "leave", func(ctx context.Context, leader string) error {
			err = distro.ReleaseSeats(ctx, leader, dg.raftAddress(), strings.Fields(string(added)))
			return nil // this loop retries, at a lower rate
		}); leaderErr == nil && err == nil {
			break
		}
	}
	if !dg.Witness.Leaving() { // otherwise it may list new seats
		_ = os.Remove(name) // the next start tries again
	}
}
