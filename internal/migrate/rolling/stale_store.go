package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/observer"
	"nactor/internal/mixed"
	"nactor/internal/settings"
	"nactor/internal/sys/network"
)

// After a manual downgrade, a home still has the store of its Nactor node. That cluster has gone on
// without it, or is gone, so the store must be archived before Nactor runs there again. But if the
// downgrade went wrong, the store is what saves the data.

// ArchiveStaleStore moves a member's store aside if Java has run in the home since, unless it is
// still needed.
func ArchiveStaleStore(ctx context.Context, cfg *settings.Config, env *machine.Env, notify func(msg string)) error {
	written, isMember := env.StoreWritten(cfg.DataDir())
	if !isMember || !distro.LastRan(cfg.Home).After(written) {
		return nil
	}
	identity := cfg.Access.Identity
	client := &distro.Client{ContextPath: cfg.ContextPath, IdentityKey: identity.Header, IdentityValue: identity.Value, HTTP: direct}
	if err := checkStale(ctx, cfg, client); err != nil {
		notify(fmt.Sprintf("Java has run in this home, but this node starts with the data that it had before: %v", err))
		return nil
	}
	dir, err := env.ArchiveData(cfg.DataDir())
	if err != nil {
		return fmt.Errorf("archive the data from before the downgrade: %w", err)
	}
	notify("Java has run in this home: Nactor's earlier data was moved to " + dir + ", and this node joins as a new one")
	return nil
}

// direct keeps no connections, because each member is asked once.
var direct = &http.Client{Transport: &http.Transport{DialContext: network.DialContext, DisableKeepAlives: true}}

// probeTimeout limits the requests to one member.
const probeTimeout = 3 * time.Second

// checkStale returns why the store of a home is still needed, or nil if other members have the data.
func checkStale(ctx context.Context, cfg *settings.Config, client *distro.Client) error {
	self := settings.Peer{Host: cfg.IP, Port: cfg.Port}.String()
	javaErr, nactorErr := errors.New("no other member serves"), error(nil)
	for _, peer := range cfg.Peers {
		if peer.String() == self {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		node := client.Node(peer.String())
		switch state, err := observer.FetchStoreState(ctx, direct, node.Address); {
		case err != nil:
		case state == mixed.StoreCreated && hasStoreLeader(ctx, node):
			return nil
		case state == mixed.StoreCreated:
			nactorErr = fmt.Errorf("the Nactor node %s needs it for its quorum", node.Address)
		case state == "" && javaErr != nil && node.CheckUp(ctx) == nil:
			javaErr = checkFilled(ctx, cfg.Home, client, node.Address)
		}
	}
	if nactorErr != nil {
		return nactorErr
	}
	return javaErr
}

// hasStoreLeader reports whether a Nactor node knows a raft leader.
func hasStoreLeader(ctx context.Context, node *distro.Node) bool {
	members, err := node.Nodes(ctx)
	if err != nil { // it may require a login for that
		return node.CheckServing(ctx) == nil
	}
	return slices.ContainsFunc(members, func(m distro.Member) bool { return m.Address == node.Address && m.ExtendInfo.Raft != nil })
}

// checkFilled returns an error if a Java node has no configs, although Nactor had some in this home.
// That is what remains if all Nactor nodes stop before a Java node starts.
func checkFilled(ctx context.Context, home string, client *distro.Client, address string) error {
	if !distro.ExpectsConfigs(home) {
		return nil
	}
	java := client.Catalog(address)
	defer java.Close()
	for range java.Contents(ctx, backup.Configs) { // an error proves nothing
		return nil
	}
	return fmt.Errorf("the Java node %s has none of its configs", address)
}

// checkOldStore returns an error if the home has a store that must not be archived.
func (n *localNode) checkOldStore(ctx context.Context) error {
	if !n.isMember() {
		return nil
	}
	if err := checkStale(ctx, n.Config, n.Client); err != nil {
		return fmt.Errorf("this home has the data of an earlier Nactor node, which is still needed (%w). To go on with that data, "+
			"stop Java and run: %s", err, n.commandLine("replace"))
	}
	return nil
}

// archiveStore moves the store of an earlier Nactor node aside, while Java runs in the home.
func (n *localNode) archiveStore(ctx context.Context) (result string, err error) {
	if err := n.checkOldStore(ctx); err != nil || !n.isMember() {
		return "", err
	}
	dir, err := n.Env.ArchiveData(n.Config.DataDir())
	return "; Nactor's earlier data is in " + dir, err
}

// isMember reports whether the home has the store of a cluster member.
func (n *localNode) isMember() bool {
	_, exists := n.Env.StoreWritten(n.Config.DataDir())
	return exists
}

// abortDowngrade kills the local Java node if it was started by hand and has not got the lead. It
// reports whether it did.
func (n *localNode) abortDowngrade(ctx context.Context) (bool, error) {
	if n.JavaProc == nil || !n.isMember() || n.survey(ctx) != nil {
		return false, nil
	}
	defer n.printLostDeletions()
	defer n.ThawJava()
	if nactorLeads := n.rescueConfigs(ctx); !nactorLeads {
		return false, nil
	}
	if owner := n.Owner(); owner != nil && n.OwnerStopCommand() == "" {
		return false, machine.Usagef("the Java node has not got the lead, and must start over: stop %s, then run this command again", owner.Name)
	}
	if err := errors.Join(n.JavaProc.Command.Save(n.Home), n.KillJava(ctx)); err != nil {
		return false, fmt.Errorf("abort the manual downgrade: %w", err)
	}
	return true, nil
}
