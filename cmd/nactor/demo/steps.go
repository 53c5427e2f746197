package demo

import (
	"context"

	"nactor/internal/naming/switchover"
)

const introduction = `Nacos 1.x and 2.0 keep services in different data models, v1 and v2. To upgrade
without downtime, a cluster offers both (double write) while its nodes are
replaced, and switches to v2 once all of them vote for it. Nactor stores one
and derives the other on demand, so double write copies nothing and cannot lag.
`

var steps = []struct {
	title string
	run   func(*demo, context.Context) error
}{
	{"Start three nodes that act as Nacos 1.4.2", (*demo).start},
	{"Replace node 1 with 2.0", (*demo).replaceFirst},
	{"Replace node 2 with 2.0", (*demo).replaceSecond},
	{"Replace node 3 with 2.0: the cluster switches", (*demo).replaceLast},
	{"Read a service in both data models", (*demo).inspect},
	{"Put 1.4.2 back on node 2: the cluster downgrades", (*demo).downgrade},
	{"Replace node 2 again: the cluster switches again", (*demo).upgradeAgain},
	{"Turn off double write", (*demo).closeDoubleWrite},
}

const as142 = "--as-version=1.4.2"

// The log messages that the Nacos manual tells operators to look for.
const (
	logNotReady   = "upgrade check result false"
	logReady      = "upgrade check result true"
	logUpgraded   = "Upgrade to 2.0.X"
	logDowngraded = "Downgrade to 1.X"
	logClosed     = "Disable Double write, stop and clean v1.x cache and features"
)

func (d *demo) start(ctx context.Context) error {
	if err := d.cluster.Start(ctx, as142); err != nil {
		return err
	}
	if err := d.load.register(ctx); err != nil {
		return err
	}
	d.startLoad(ctx)
	d.say("Console: %s\n", d.consoleURL())
	d.say("%d instances of %d services send heartbeats from now on, and clients query them.", instanceCount, len(services))
	d.say("Every response is checked.\n")
	return d.showNodes(ctx)
}

func (d *demo) replaceFirst(ctx context.Context) error {
	d.say("Clients fail over while it restarts. Its vote waits until no 1.x node is left.\n")
	if err := d.replace(ctx, 0); err != nil {
		return err
	}
	return d.showResult(ctx, []int{0}, logNotReady)
}

func (d *demo) replaceSecond(ctx context.Context) error {
	d.say("An operator can ask any node what the upgrade is waiting for.\n")
	if err := d.replace(ctx, 1); err != nil {
		return err
	}
	if _, err := d.awaitVotes(ctx); err != nil {
		return err
	}
	return d.showCommand(ctx, "upgrade", "status", "--server", d.cluster.Nodes[0].Addr)
}

func (d *demo) replaceLast(ctx context.Context) error {
	d.say("All three vote yes. The coordinator has them confirm it, then commits the switch.\n")
	if err := d.replaceAndAwait(ctx, 2, switchover.V2); err != nil {
		return err
	}
	return d.showResult(ctx, []int{0, 1, 2}, logReady, logUpgraded)
}

func (d *demo) inspect(ctx context.Context) error {
	d.say("Clients are served from v2 now. Double write derives v1 from it, for a downgrade.\n")
	return d.showService(ctx, services[0])
}

func (d *demo) downgrade(ctx context.Context) error {
	d.say("No command is needed: when a 1.x node joins, the others switch back to v1.\n")
	if err := d.replaceAndAwait(ctx, 1, switchover.V1, as142); err != nil {
		return err
	}
	return d.showResult(ctx, []int{0, 2}, logDowngraded)
}

func (d *demo) upgradeAgain(ctx context.Context) error {
	if err := d.replaceAndAwait(ctx, 1, switchover.V2); err != nil {
		return err
	}
	return d.showResult(ctx, []int{0, 1, 2}, logUpgraded)
}

func (d *demo) closeDoubleWrite(ctx context.Context) error {
	d.say("This drops v1 and completes the upgrade. There is no downgrade after it.\n")
	d.say("PUT /nacos/v1/ns/operator/switches?entry=doubleWriteEnabled&value=false\n")
	if err := d.cluster.CloseDoubleWrite(ctx); err != nil {
		return err
	}
	return d.showResult(ctx, []int{0, 1, 2}, logClosed)
}

// replace restarts a node with args. Only meanwhile may it fail the load's requests.
func (d *demo) replace(ctx context.Context, node int, args ...string) error {
	done := d.load.replacing(node)
	defer done()
	return d.cluster.Nodes[node].Replace(ctx, args...)
}

// replaceAndAwait restarts a node with args, and waits until the cluster has switched to mode.
func (d *demo) replaceAndAwait(ctx context.Context, node int, mode switchover.Mode, args ...string) error {
	if err := d.replace(ctx, node, args...); err != nil {
		return err
	}
	return d.cluster.AwaitMode(ctx, mode, true)
}
