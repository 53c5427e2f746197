package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nactor/actors/upgrade"
	"nactor/cluster"
	"nactor/http"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/persistence/records"
)

var _ http.Upgrade = (*migration)(nil)

// beginning is what services go by before the store has told what the cluster has decided.
func (mg *migration) beginning() naming.Layout {
	switch {
	case switchover.Old(mg.cfg.AsVersion):
		return naming.Layout{Serves: naming.V1}
	case !configured(mg.cfg):
		return naming.Layout{}
	}
	return naming.Layout{Serves: naming.V1, DoubleWrite: true}
}

// configureUpgrade tells the upgrade, whose actors are started already, about this node.
func (mg *migration) configureUpgrade() {
	rules := switchover.DefaultRules()
	rules.Check = mg.cfg.UpgradeCheck
	mg.upgrade.Configure(upgrade.Config{
		Logger: mg.logs.Naming, Clock: mg.registry.clock, Self: mg.storage.id(), Process: mg.membership.gossip().Self().Process, Version: mg.cfg.AsVersion,
		Rules: rules, Without1X: !mg.cfg.UpgradeFrom1X, Store: mg.storage.raft, Services: mg.registry.services.Host, Peers: mg.membership.cluster, Place: mg.membership.cluster,
		Topology: mg.upgradeTopology, Lacks: mg.lacks, Reached: faultPoint,
		Announce: func(ready *bool, closed bool) {
			mg.membership.gossip().Announce(func(self *cluster.Member) { self.Ready, self.Closed = ready, closed })
		},
	})
}

// upgradeTopology returns who takes part in the upgrade: who is here, and who is expected
// back, which are the members of the store.
func (mg *migration) upgradeTopology() *upgrade.Topology {
	ms := mg.membership.gossip().Members()
	t := &upgrade.Topology{Owner: ms.Ring().Owner(naming.PartitionOf(upgrade.Identity))}
	voters := mg.storage.raft.Peers()
	for _, m := range ms.All() {
		if mg.storage.isRemoved(m.ID) {
			continue
		}
		expected := m.Up()
		for _, v := range voters {
			expected = expected || v.ID == m.ID
		}
		if !expected {
			continue
		}
		t.Members = append(t.Members, upgrade.Member{Ready: m.Ready, Member: switchover.Member{
			ID: m.ID, Address: m.Addr(), Process: m.Process, Version: m.Version, Status: string(m.Status), Up: m.Up(),
		}})
	}
	t.Members = append(t.Members, mg.java.upgradeMembers()...)
	for _, v := range voters {
		if ms.Find(v.ID) == nil && !mg.storage.isRemoved(v.ID) {
			t.Members = append(t.Members, upgrade.Member{Member: switchover.Member{
				ID: v.ID, Address: mg.httpAddr(v.Addr), Status: "not seen since this node started",
			}})
		}
	}
	return t
}

// lacks tells what this node itself waits for before it is ready for 2.0.
func (mg *migration) lacks() []string {
	var out []string
	if mg.java.Lead() {
		out = append(out, "Java nodes lead this cluster")
	}
	if waits := mg.storage.storeReady(); waits != "" {
		out = append(out, waits)
	}
	if !mg.registry.services.Settled() {
		out = append(out, "it is taking over services, or handing them over")
	}
	return out
}

// goAlong takes up what the cluster has decided. A 1.X node waits until the cluster has gone
// back to 1.X for it.
func (mg *migration) goAlong(ctx context.Context) error {
	if err := mg.upgrade.Begin(ctx); err != nil {
		return fmt.Errorf("take up what the cluster has decided: %w", err)
	}
	if !switchover.Old(mg.cfg.AsVersion) {
		return nil
	}
	t := time.NewTicker(readyPause)
	defer t.Stop()
	for mg.upgrade.Stored().Mode != switchover.V1 {
		if err := mg.tooLate(); err != nil {
			return err
		}
		mg.readiness.setStatus("STARTING", "the cluster runs as 2.0: waiting for it to go back to 1.X for this node")
		select {
		case <-t.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// awaitSwitch keeps a new cluster without 1.X from serving before its first decision. Until then it
// runs by the rules of 1.X, where an operator's change to an ephemeral instance is not stored.
func (mg *migration) awaitSwitch(ctx context.Context) error {
	t := time.NewTicker(readyPause / 5)
	defer t.Stop()
	var explained time.Time
	for !mg.cfg.UpgradeFrom1X && mg.upgrade.State().Epoch == 0 && !mg.has1X() {
		if time.Since(explained) > time.Second {
			explained = time.Now()
			mg.readiness.setStatus("STARTING", mg.switchWaitsFor(ctx))
		}
		select {
		case <-t.C:
		case <-mg.ended:
			return mg.Err()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// switchWaitsFor says why the cluster has not switched to 2.0 yet.
func (mg *migration) switchWaitsFor(ctx context.Context) string {
	const waits = "nacos.core.support.upgrade.from.1x is false: waiting for the cluster to switch to 2.0"
	ctx, cancel := context.WithTimeout(ctx, readyPause)
	defer cancel()
	e, err := mg.upgrade.Explain(ctx)
	if err != nil || len(e.WaitsFor) == 0 {
		return waits
	}
	return waits + ": " + strings.Join(e.WaitsFor, "; ")
}

// has1X reports whether the cluster has a member of 1.X, and so has to serve by its rules.
func (mg *migration) has1X() bool {
	return mg.java.Lead() || slices.ContainsFunc(mg.upgradeTopology().Members, func(m upgrade.Member) bool { return switchover.Old(m.Version) })
}

// tooLate tells why a 1.X node cannot join any more.
func (mg *migration) tooLate() error {
	if !switchover.Old(mg.cfg.AsVersion) {
		return nil
	}
	closed := mg.upgrade.Stored().Closed()
	by := ""
	for _, m := range mg.membership.gossip().Members().All() {
		if m.Up() && m.Closed {
			closed, by = true, " (says "+m.Addr()+")"
		}
	}
	if !closed {
		return nil
	}
	return fmt.Errorf("this node presents itself as %s, but the cluster has closed double write%s: it cannot go back to 1.X any more. "+
		"Start this node without --as-version and %s", mg.cfg.AsVersion, by, "nactor.as-version")
}

// by1X reports whether the logic of 1.X is in force here.
func (mg *migration) by1X() bool { return mg.mode() == switchover.V1 }

func (mg *migration) mode() switchover.Mode {
	switch {
	case configured(mg.cfg):
		return mg.upgrade.State().Mode
	case switchover.Old(mg.cfg.AsVersion):
		return switchover.V1
	}
	return switchover.V2
}

// doubleWrite shows the switch doubleWriteEnabled as the cluster has decided, and has the
// cluster decide when it is set.
type doubleWrite struct {
	*records.Settings
	mg    *migration
	shown atomic.Pointer[shownSwitches]
}

// shownSwitches are the store's switches with another doubleWriteEnabled.
type shownSwitches struct{ stored, shown *naming.Switches }

const (
	entryDoubleWrite = "doubleWriteEnabled"
	entryBatch       = "batch"
)

// Switches implements naming.Settings.
func (d *doubleWrite) Switches() *naming.Switches {
	stored, on := d.Settings.Switches(), d.mg.upgrade.State().DoubleWrite
	if stored.DoubleWriteEnabled == on {
		return stored
	}
	if s := d.shown.Load(); s != nil && s.stored == stored && s.shown.DoubleWriteEnabled == on {
		return s.shown
	}
	shown := *stored
	shown.DoubleWriteEnabled = on
	d.shown.Store(&shownSwitches{stored, &shown})
	return &shown
}

// SetSwitch implements naming.Settings.
func (d *doubleWrite) SetSwitch(ctx context.Context, entry, value string, debug bool) error {
	if entry != entryDoubleWrite && entry != entryBatch {
		return d.Settings.SetSwitch(ctx, entry, value, debug)
	}
	if !debug { // the response depends on whether double write is closed
		if err := records.Barrier(ctx, d.mg.storage.raft); err != nil {
			return err
		}
		if err := d.mg.upgrade.CatchUp(ctx); err != nil {
			return naming.Unavailable("this node has not applied the latest decision of the cluster: %w; try again", err)
		}
	}
	wanted, err := d.Switches().Set(entry, value)
	if err == nil && entry == entryDoubleWrite {
		err = mistyped(value)
	}
	state := d.mg.upgrade.State()
	closes := err == nil && !wanted.DoubleWriteEnabled && !state.Closed()
	switch {
	case err != nil:
		return err
	case debug && (closes || entry == entryDoubleWrite):
		return naming.Invalid("%s is a decision of the whole cluster: set it without debug", entryDoubleWrite)
	case entry == entryBatch:
		// First what may be refused: then nothing has changed. The rest can be tried again.
		if closes {
			if err := d.mg.upgrade.Close(ctx); err != nil {
				return err
			}
		}
		return d.Settings.SetSwitch(ctx, entry, value, debug)
	case wanted.DoubleWriteEnabled && state.Closed():
		return naming.Invalid("double write has been closed at %s, which is for good: the cluster cannot go back to 1.X", state.DecidedAt.Format(time.RFC3339))
	case wanted.DoubleWriteEnabled:
		return nil
	}
	return d.mg.upgrade.Close(ctx)
}

// yes and no are the words that Nacos's BooleanUtils knows for either.
var (
	yes = []string{"true", "t", "yes", "y", "on"}
	no  = []string{"false", "f", "no", "n", "off"}
)

// mistyped refuses what is neither. Nacos takes all that is not a yes for a no; here that no is for
// good, and a mistyped word is none.
func mistyped(value string) error {
	if word := strings.ToLower(value); slices.Contains(yes, word) || slices.Contains(no, word) {
		return nil
	}
	return naming.Invalid("%s is closed for good: say false to close it; %.40q is neither true nor false", entryDoubleWrite, value)
}

// ExplainUpgrade implements http.Upgrade.
func (mg *migration) ExplainUpgrade(ctx context.Context) (switchover.Explanation, error) {
	if configured(mg.cfg) {
		e, err := mg.upgrade.Explain(ctx)
		e.Lead = mg.java.explain()
		return e, err
	}
	self, mode := mg.membership.Self(), mg.mode()
	return switchover.Explanation{
		State: switchover.State{Mode: mode, Cause: "a server on its own has nothing to upgrade"}, Phase: switchover.Closed, WaitsFor: []string{},
		Members: []switchover.MemberExplanation{{
			ID: mg.storage.id(), Address: self.Address(), Version: self.Version, Status: "alive", Mode: mode.String(),
			Reasons: []string{}, Differing: []switchover.Differing{}, Services: int(mg.registry.services.Stats().Grains),
		}},
	}, nil
}

// UpgradeMetrics implements http.Upgrade.
func (mg *migration) UpgradeMetrics() http.UpgradeMetrics {
	state := switchover.State{Mode: mg.mode()}
	all20 := !switchover.Old(mg.cfg.AsVersion)
	if configured(mg.cfg) {
		state = mg.upgrade.State()
		for _, m := range mg.upgradeTopology().Members {
			all20 = all20 && !switchover.Old(m.Version)
		}
	}
	c := mg.registry.services.Census()
	repaired, _ := mg.registry.services.Host.Differing()
	return http.UpgradeMetrics{
		Upgraded: state.Mode == switchover.V2, All20X: all20, DoubleWrite: state.DoubleWrite, DelayTasks: repaired,
		Services1: c.One.Services, Instances1: c.One.Ephemeral + c.One.Persistent,
		Services2: c.Two.Services, Instances2: c.Two.Ephemeral + c.Two.Persistent,
		Subscribers2: mg.registry.views.Counts().Subscribers,
		OwnServices1: c.Own1.Services, OwnInstances1: c.Own1.Ephemeral + c.Own1.Persistent,
		Ephemeral2: c.Ephemeral2, Persistent2: c.Persistent2, EphemeralInst2: c.Two.Ephemeral, PersistentInst2: c.Two.Persistent,
		Only1: c.Only1, Only2: c.Only2,
	}
}

// upgradeSettings returns the settings that the front is to show.
func (mg *migration) upgradeSettings() naming.Settings {
	if !configured(mg.cfg) {
		return mg.storage.settings
	}
	return &doubleWrite{Settings: mg.storage.settings, mg: mg}
}
