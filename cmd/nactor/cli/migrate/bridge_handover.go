package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/cutover"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/sys/wake"
)

func bridgeHandOverCommand() *cobra.Command {
	var server cli.Target
	var balancers []string
	var withLog bool
	c := &cobra.Command{
		Use:   "hand-over NODE...",
		Short: "Send all clients to the remote Nacos",
		Long: `For a rollback behind a load balancer, with the addresses of all Nacos 2.x nodes. Start
the bridge with --hand-over. This command copies the overrides. Once it prints "Ready",
switch the load balancer and press Enter. It then ends all client connections, and
deregisters each instance here as soon as its client has reached Nacos or stopped, so
that its copy hides no change there.

Only Nacos's naming-server.log shows the clients that deregister on the way. With --log,
the command first prints :PORT/PATH, and accepts that log there as "bridge follow-log" does.`,
		Example: "  nactor bridge hand-over 10.0.0.1:8848 10.0.0.2:8848 10.0.0.3:8848",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, addresses []string) error {
			remote, closeRemote := clientsOf(addresses)
			defer closeRemote()
			local := cli.NewClient(server.Address())
			defer local.Close()
			outlastCaller()
			if !withLog {
				return handOver(cmd, local, remote, balancers, nil)
			}
			log, err := cutover.ListenForLogs("", func() {})
			if err != nil {
				return err
			}
			defer log.Close()
			fmt.Fprintln(cmd.OutOrStdout(), log.Target)
			return handOver(cmd, local, remote, balancers, log.Lines)
		},
	}
	c.Flags().StringSliceVar(&balancers, "load-balancer", nil, "go on without Enter 5 s after these `addresses` first lead to Nacos, or 30 s if they do already")
	c.Flags().BoolVar(&withLog, "log", false, "accept Nacos's log on a free port")
	server.AddFlag(c)
	return c
}

func clientsOf(addresses []string) (nodes []*admin.Client, closeAll func()) {
	for _, address := range addresses {
		nodes = append(nodes, cli.NewClient(address))
	}
	return nodes, func() {
		for _, node := range nodes {
			node.Close()
		}
	}
}

// dialMembers returns nil for a node whose port is closed.
func dialMembers(ctx context.Context, nodes []*admin.Client) (members []*api.Conn, closeAll func()) {
	members = make([]*api.Conn, len(nodes))
	var dials sync.WaitGroup
	for i, node := range nodes {
		dials.Go(func() { members[i], _ = node.DialMember(ctx) })
	}
	dials.Wait()
	return members, func() {
		for _, member := range members {
			if member != nil {
				member.Close()
			}
		}
	}
}

// v1API is a version of Nacos with that API.
const v1API = "2.0.0"

func handOver(cmd *cobra.Command, local *admin.Client, remote []*admin.Client, balancers []string, log <-chan string) error {
	ctx := cmd.Context()
	warn := warner(cmd)
	state, err := remote[0].State(ctx)
	if err != nil {
		return err
	}
	here, there := local.SyncAPI(v1API), remote[0].SyncAPI(state.Version)
	switches, err := here.Switches(ctx)
	if err != nil {
		return local.WithLoginHint(err)
	}
	for _, node := range remote {
		warn(node.WarmUp(ctx))
	}
	members, closeMembers := dialMembers(ctx, remote)
	defer closeMembers()
	left, err := cutover.BridgeHandover{
		Local: func(ctx context.Context) (map[naming.Key][]*naming.Instance, error) { return ownInstances(ctx, local) },
		Registered: func(ctx context.Context) (api.Registered, error) {
			return registeredByApplications(ctx, remote, members, state.Version)
		},
		Overrides: func(ctx context.Context) (cutover.Overrides, error) { return readOverrides(ctx, local) },
		CopyOverrides: func(ctx context.Context, list []cutover.InstanceKey) error {
			return copyOverrides(ctx, local, there, list)
		},
		Expires:    switches.HealthCheckEnabled,
		WriteLocal: here.WriteInstance,
		WriteJava:  there.WriteInstance,
		Beat:       nacos.Of(remote[0].Client).Beat,
		SendAway:   func(ctx context.Context) error { return sendAway(ctx, local) },
		Warn:       warn,
		Input:      bufio.NewReader(cmd.InOrStdin()),
		Log:        log,
		Ready:      func() { fmt.Fprintln(cmd.OutOrStdout(), "Ready. Send new connections to Nacos, and press Enter.") },
		Route:      func(ctx context.Context) cutover.Route { return routeOf(ctx, local, balancers) },
	}.Run(ctx)
	if err != nil {
		return err
	}
	if left > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%d instances were not seen at Nacos, and expire here.\n", left)
	}
	// Again, because some may have come back. A node that is stopping counts as up for a moment.
	retry, cancel := context.WithTimeout(ctx, naming.ConnectionGrace)
	defer cancel()
	return wake.Retry(retry, time.Second, func() error { return sendAway(retry, local) })
}

// routeOf connects to each address of a load balancer, and tells the clusters apart by their members.
func routeOf(ctx context.Context, local *admin.Client, addresses []string) (common cutover.Route) {
	own, err := local.Members(ctx)
	if err != nil {
		return cutover.RouteUnknown
	}
	isOwn := func(m admin.Member) bool {
		return slices.ContainsFunc(own, func(o admin.Member) bool { return o.Address == m.Address })
	}
	for i, address := range addresses {
		node := cli.NewNodeClient(ctx, local.Address, address)
		members, err := node.Members(ctx)
		node.Close()
		route := cutover.RouteToJava
		if slices.ContainsFunc(members, isOwn) {
			route = cutover.RouteToNactor
		}
		if err != nil || (i > 0 && route != common) {
			return cutover.RouteUnknown
		}
		common = route
	}
	return common
}

// ownInstances implements [cutover.BridgeHandover.Local].
func ownInstances(ctx context.Context, local *admin.Client) (map[naming.Key][]*naming.Instance, error) {
	publishers, err := local.Publishers(ctx)
	if err != nil {
		return nil, local.WithLoginHint(err)
	}
	all := map[naming.Key][]*naming.Instance{}
	for key, addrs := range publishers {
		var listed []admin.Instance
		for addr, clients := range addrs {
			for _, id := range clients {
				in := &naming.Instance{IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster, Ephemeral: true, Healthy: true}
				if !api.SendsHeartbeats(id) {
					if in.Client = (&naming.Client{ID: id}); !in.Client.IsMirror() {
						all[key] = append(all[key], in)
					}
					continue
				}
				if listed == nil {
					if listed, _, err = local.InstancesWithOverrides(ctx, key.Namespace, key.Grouped()); err != nil && !errors.Is(err, admin.ErrNoService) {
						return nil, err
					}
				}
				if setRegisteredValues(in, listed) {
					all[key] = append(all[key], in)
				}
			}
		}
	}
	return all, nil
}

// setRegisteredValues reports whether the instance is listed.
func setRegisteredValues(in *naming.Instance, listed []admin.Instance) bool {
	at := slices.IndexFunc(listed, func(l admin.Instance) bool {
		return l.Ephemeral && in.Addr() == naming.Addr{IP: l.IP, Port: l.Port, Cluster: l.Cluster}
	})
	if at < 0 {
		return false
	}
	l := listed[at]
	if own := l.Registered; own != nil {
		l.Enabled, l.Weight, l.Metadata = *own.Enabled, *own.Weight, own.Metadata
	}
	in.Enabled, in.Weight, in.Metadata = l.Enabled, l.Weight, naming.MetadataOf(l.Metadata)
	return true
}

// sendAway ends the client connections of all nodes that are up.
func sendAway(ctx context.Context, local *admin.Client) error {
	members, err := local.Members(ctx)
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	for _, m := range members {
		if m.State != nodestate.Up {
			continue
		}
		node := cli.NewNodeClient(ctx, local.Address, m.Address)
		if failed := node.SendClientsAway(ctx); failed != nil {
			err = errors.Join(err, fmt.Errorf("send away the clients of %s: %w", m.Address, failed))
		}
		node.Close()
	}
	return err
}

// registeredByApplications leaves out the bridge's copies, and what a node has yet to replicate: a copy may be the
// only entry there. members has each node's connection to port 9849, or nil. The HTTP API exists only since
// Nacos 2.2, and does not show batches at first.
func registeredByApplications(ctx context.Context, nodes []*admin.Client, members []*api.Conn, version string) (api.Registered, error) {
	applications := map[string]bool{}
	for _, node := range nodes {
		agents, _ := node.ConnectionAgents(ctx) // its clients count in a later round
		for id, agent := range agents {
			applications[id] = !strings.HasPrefix(agent, "Nactor")
		}
	}
	selected := func(id string) bool { return applications[id] || api.SendsHeartbeats(id) }
	byNode, errs := make([]api.Registered, len(nodes)), make([]error, len(nodes))
	var reads sync.WaitGroup
	for i, node := range nodes {
		reads.Go(func() {
			if members[i] != nil {
				byNode[i], errs[i] = members[i].Registered(selected)
			}
			if members[i] == nil || errs[i] != nil {
				byNode[i], errs[i] = node.SyncAPI(version).Registered(ctx, selected)
			}
		})
	}
	reads.Wait()
	if !slices.Contains(errs, nil) {
		return nil, errs[0]
	}
	if byNode = slices.DeleteFunc(byNode, func(r api.Registered) bool { return r == nil }); len(byNode) < len(nodes) {
		_ = wake.Sleep(ctx, time.Second) // the others are down, or get Nacos's usual time to replicate
	}
	return onAll(byNode), nil
}

// onAll returns the registrations at the addresses that all nodes have.
func onAll(byNode []api.Registered) api.Registered {
	for key, addresses := range byNode[0] {
		maps.DeleteFunc(addresses, func(addr naming.Addr, _ []string) bool {
			return slices.ContainsFunc(byNode[1:], func(other api.Registered) bool { return len(other[key][addr]) == 0 })
		})
	}
	return byNode[0]
}
