package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/nacosclient"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/internal/sys/firewall"
)

// Options are common to [Replace] and [Return].
type Options struct {
	*machine.Machine
	Release  string // of this binary
	Yes      bool   // the operator has confirmed
	Firewall bool   // keep clients from Java while it is copied last, and until it is complete again

	// Prompt asks the operator to confirm the switch. It delivers a line of input, or "" at the input's end.
	Prompt func() <-chan string

	// The parts of Nactor's server.
	Storage Storage
	Scripts fs.FS // the contents of bin
	NewLink func(*settings.Config) (Link, error)

	// Decided replaces the command's context once the switch is decided. The other machines then go on,
	// and nobody may be there to run the command again, so a lost terminal does not end this context.
	Decided context.Context
	// Unsupported returns what Java uses and Nactor lacks. It closes the client.
	Unsupported func(context.Context, *nacosclient.Client, *settings.Properties) []finding.Finding
}

// Begun reports whether a home has a cutover that is not rolled back.
func Begun(home string) bool {
	_, err := os.Stat(path(home, planFile))
	return err == nil
}

// command is what both directions have in common.
type command struct {
	Options

	// tool changes the firewall, once findFirewall has found it.
	tool firewall.Tool

	// task names the command, the members, the release and the token key. Machines vote together
	// only if theirs are equal.
	task string

	// peers has the votes of all machines. closePeers ends their exchange and frees its port; it is
	// idempotent.
	peers      *peers
	closePeers func()

	// staged says that the home has what it needs to follow a decision, from this run or an earlier
	// one. From then on the coordinator may decide, so this machine cannot simply give up.
	staged atomic.Bool

	// inDoubt says that an earlier run has staged, and has missed the outcome. A machine that is
	// unreachable now may have switched then, whatever the others vote today. The doubt ends with
	// the next batch, which proves that all machines are voting again.
	inDoubt atomic.Bool

	// staging is held while a batch is staged, which the coordinator requests from another
	// goroutine. It guards sealed, and plan until sealed is set.
	staging sync.Mutex

	// sealed rejects further batches. It is set before the command undoes or uses what is staged,
	// so that a late batch cannot change that.
	sealed bool

	// plan is the home's stored plan, as this command has last read or written it.
	plan plan
}

// open locks the home, and loads its settings and plan.
func (c *command) open(ctx context.Context, o Options) (unlock func(), err error) {
	c.Options = o
	if p, _ := loadPlan(c.Home); p.Phase == returning { // the read under the lock reports an error
		o.ResolveRestoredSettings()
	}
	if err := c.Load(); err != nil {
		return nil, err
	}
	if err := c.fetchMembers(ctx); err != nil {
		return nil, err
	}
	lock, locked, err := files.LockDir(c.Home)
	if !locked {
		return nil, cmp.Or(err, fmt.Errorf("another nactor upgrade command is running in %s: wait for it, or interrupt it", c.Home))
	}
	c.plan, err = loadPlan(c.Home)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	if c.plan.Phase != noPlan {
		c.useTokenOf(c.plan.Origin.JavaTokens)
	}
	return func() { lock.Close() }, nil
}

// fetchMembers asks the address server, if there is one.
func (c *command) fetchMembers(ctx context.Context) error {
	if !c.clustered() || c.Config.AddressServer == "" {
		return nil
	}
	listed, err := c.Config.FetchMembers(ctx)
	if err != nil {
		return fmt.Errorf("get the member list from the address server: %w", err)
	}
	c.Config.SetPeers(listed)
	return nil
}

func (c *command) clustered() bool { return c.Config.Mode == settings.Cluster }

func (c *command) members() []settings.Peer {
	all := []settings.Peer{c.Config.Self()}
	if c.clustered() {
		all = append(all, c.Config.Peers...)
	}
	slices.SortFunc(all, func(a, b settings.Peer) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(all)
}

// direction is what the vote needs to know of a replacement or a return.
type direction struct {
	verb verb

	// runsTarget reports whether a member runs the server that the switch starts. That shows the
	// decision if its command has ended.
	runsTarget func(context.Context, settings.Peer) bool

	// stage makes this machine able to follow a decision, and staged is the event that records that.
	stage  func(*batch) error
	staged event

	// undo reverts the steps before the decision. It runs only if the switch is certainly off.
	undo func() error

	// before are the steps up to the decision; the old server serves throughout. after are those
	// that switch this machine; they are idempotent, because a rerun repeats them all.
	before, after []progress.Step
}

// resume finds out where this machine stands, and returns what the command does. A refusal is an error.
func (c *command) resume(ctx context.Context, v verb) (course, error) {
	s := situation{verb: v, home: c.Home, phase: c.plan.Phase, javaHere: c.JavaProc != nil}
	findNactor := func() string { return c.findMember(ctx, c.runsNactor) }
	findJava := func() string { return c.findMember(ctx, c.runsJava) }
	return resume(s.probed(findNactor, findJava))
}

// run holds the vote, unless the switch is decided, and then switches this machine.
func (c *command) run(ctx context.Context, d direction, do course) error {
	decided := do == finish
	inDoubt := do == rejoin || do == stepBack
	c.staged.Store(inDoubt)
	c.inDoubt.Store(inDoubt)
	if err := c.connect(ctx, d, decided); err != nil {
		return err
	}
	defer c.closePeers()
	if !decided {
		if err := c.vote(ctx, d); err != nil {
			return err
		}
	}
	ctx = c.Decided
	c.seal()
	c.peers.take(ctx, switched)
	fmt.Fprintln(c.Out, "The switch is decided.")
	if err := progress.RunSteps(ctx, c.Out, d.after); err != nil {
		fmt.Fprintln(c.Out, "\nThe switch is not finished. Fix the cause below, and run this command again wherever it has failed.")
		return err
	}
	return nil
}

// vote returns nil if the switch is decided. Otherwise it undoes what it can.
func (c *command) vote(ctx context.Context, d direction) error {
	if c.inDoubt.Load() {
		for _, i := range c.peers.others() {
			c.peers.poll(ctx, i)
		}
		if do, _ := c.next(c.peers.all()); do == follow {
			return nil
		}
	}
	err := progress.RunSteps(ctx, c.Out, d.before)
	if err == nil {
		return nil
	}
	c.seal()
	off := c.withdraw(ctx, err)
	if do, _ := c.next(c.peers.all()); do == follow && c.othersDecided() {
		return nil // it was too late to withdraw
	}
	if !off {
		fmt.Fprintln(c.Out, "\nThis machine has not switched, and cannot tell whether the others have. Run this command again on all that have not.")
		return err
	}
	fmt.Fprintln(c.Out, "\nNothing was switched. Fix the cause below, and run this command again on all machines.")
	return errors.Join(err, d.undo())
}

// connect begins to exchange votes. If the switch is decided, this machine says so from the start.
func (c *command) connect(ctx context.Context, d direction, decided bool) error {
	link, err := c.NewLink(c.Config)
	if err != nil {
		return err
	}
	all := c.members()
	c.task = fmt.Sprintf("%s %v with %s%s", d.verb, all, c.Release, tokenKeyDigest(c.Config))
	if !c.Firewall {
		c.task += " and --firewall=false"
	}
	c.peers = &peers{
		members:     all,
		self:        slices.Index(all, c.Config.Self()),
		link:        link,
		hasSwitched: d.runsTarget,
		stage:       func(b *batch) error { return c.stage(d, b) },
	}
	own := vote{Task: c.task, Stance: preparing, Confirmed: c.Yes}
	if decided {
		own.Stance = switched
	}
	c.closePeers, err = c.peers.open(ctx, c.Config.BindAddress, own)
	return err
}

// stage runs on each machine for each batch of the coordinator.
func (c *command) stage(d direction, b *batch) error {
	c.staging.Lock()
	defer c.staging.Unlock()
	if c.sealed || c.peers.all()[c.peers.self].Stance != ready {
		return errors.New("its command was interrupted")
	}
	c.inDoubt.Store(false) // all machines have voted, so none has switched
	if err := d.stage(b); err != nil {
		return err
	}
	c.staged.Store(true)
	return c.plan.record(c.Home, d.staged)
}

// seal waits for a batch that is being staged, and rejects later ones.
func (c *command) seal() {
	c.staging.Lock()
	defer c.staging.Unlock()
	c.sealed = true
}
