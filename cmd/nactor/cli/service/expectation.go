package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/events"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/nodestate"
	"nactor/internal/sys/ipaddr"
)

// serviceID identifies a service.
type serviceID struct{ namespace, grouped string }

// slot identifies one of a host's instances.
type slot struct {
	service serviceID
	port    int
	cluster string
}

func slotOf(in adminapi.HostInstance) slot {
	return slot{serviceID{in.Namespace, in.Grouped()}, in.Port, in.Cluster}
}

// expectation has the services that a host must serve again, each with the ports that were drained. Only
// their number counts, because an application may choose another port at each start.
type expectation map[serviceID][]int

func (e expectation) add(s slot, drained bool) {
	ports := e[s.service]
	if drained && !slices.Contains(ports, s.port) {
		ports = append(ports, s.port)
	}
	e[s.service] = ports
}

// addListed adds the services of a host's instances, and before the undrain also their drained ports.
// An instance at a new port has taken the place of one that was drained.
func (e expectation) addListed(instances []adminapi.HostInstance, beforeUndrain bool) {
	for _, in := range instances {
		e.add(slotOf(in), beforeUndrain && in.Drained && !in.NewPort)
	}
}

func slotOfEvent(event events.Event) slot {
	return slot{serviceID{event.Namespace, event.Group + "@@" + event.Service}, event.Port, event.Cluster}
}

// drainedLast returns the instances that count for the last drain of their services. It omits those
// that were gone before that drain, and those that have started during it.
func drainedLast(instances []adminapi.HostInstance, newestFirst []events.Event) []adminapi.HostInstance {
	drained := map[serviceID]bool{}
	wentOffline, goneBefore := map[slot]bool{}, map[slot]bool{}
	for _, event := range newestFirst {
		s := slotOfEvent(event)
		if _, seen := goneBefore[s]; !seen {
			goneBefore[s] = event.Kind == events.InstanceRemoved && drained[s.service]
		}
		if event.Kind == events.InstanceOffline {
			drained[s.service], wentOffline[s] = true, true
		}
	}
	return slices.DeleteFunc(slices.Clone(instances), func(in adminapi.HostInstance) bool {
		s := slotOf(in)
		startedDuring := drained[s.service] && !wentOffline[s] && in.KeptUntil == 0
		stillGone := in.Absent && goneBefore[s]
		return startedDuring || stillGone
	})
}

// stopEvents are the kinds that [drainedLast] and [expectation.addStopped] need.
const stopEvents = "instance.offline,instance.online,instance.removed"

// addStopped adds the instances that were stopped during the host's last drain. Only the timeline knows them
// once their overrides have expired, or an earlier undrain has ended those.
func (e expectation) addStopped(newestFirst []events.Event) {
	offline, stopped := map[slot]bool{}, map[slot]bool{}
	for _, event := range slices.Backward(newestFirst) {
		s := slotOfEvent(event)
		switch event.Kind {
		case events.InstanceOffline:
			clear(stopped) // what was gone before this drain is gone for good
		case events.InstanceRemoved:
			stopped[s] = stopped[s] || offline[s] // it may have come back in between, still drained
		case events.InstanceOnline:
			delete(stopped, s)
		}
		offline[s] = event.Kind == events.InstanceOffline
	}
	for s, duringDrain := range stopped {
		if duringDrain {
			e.add(s, true)
		}
	}
}

// check returns an error with the code [exit.Partial] if a server lists an instance at address as
// unavailable, or lacks one.
func (e expectation) check(ctx context.Context, server *admin.Client, address string) error {
	var problems []string
	for service, drained := range e {
		list, err := server.Instances(ctx, service.namespace, service.grouped)
		if err != nil && !errors.Is(err, admin.ErrNoService) {
			return fmt.Errorf("list the instances of %s: %w", cli.Cell(service.grouped), err)
		}
		list = slices.DeleteFunc(list, func(in admin.Instance) bool { return !ipaddr.Names(address, in.IP, in.Port) })
		if problem := problemOf(list, len(drained)); problem != "" {
			problems = append(problems, cli.Cell(service.namespace+"/"+service.grouped)+": "+problem)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	slices.Sort(problems)
	return exit.With(exit.Partial, errors.New(strings.Join(problems, "; ")))
}

// problemOf says why a host's instances in one service are not all available, or returns "".
func problemOf(list []admin.Instance, drained int) string {
	for _, in := range list {
		switch {
		case !in.Enabled:
			return cli.Cell(in.Address()) + " is offline"
		case !in.Healthy:
			return cli.Cell(in.Address()) + " is unhealthy"
		case !in.Serving():
			return cli.Cell(in.Address()) + " has weight 0"
		}
	}
	if want := max(drained, 1); len(list) < want {
		return fmt.Sprintf("%d of %d instances run (if that is intended, drain the host again and repeat this)", len(list), want)
	}
	return ""
}

// nodeTimeout is short, because behind a load balancer the nodes' own addresses may be out of reach.
const nodeTimeout = 3 * time.Second

// checkNodes is [expectation.check] on the live nodes of a server's cluster. It skips, and returns, those
// that give no list: a dead node must not block deployments.
func (e expectation) checkNodes(ctx context.Context, server *admin.Client, address string) (unchecked []string, _ error) {
	members, err := server.Members(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the nodes: %w", err)
	}
	if len(members) <= 1 {
		return nil, nil
	}
	members = slices.DeleteFunc(members, func(m admin.Member) bool { return m.State == nodestate.Down })
	results := make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		wg.Go(func() {
			node := nodeClient(ctx, server, m.Address)
			defer node.Close()
			results[i] = e.check(ctx, node, address)
		})
	}
	wg.Wait()
	for i, err := range results {
		if exit.Code(err) == exit.Partial {
			return nil, fmt.Errorf("on the node %s, %w", cli.Cell(members[i].Address), err)
		}
		if err != nil {
			unchecked = append(unchecked, members[i].Address)
		}
	}
	return unchecked, nil
}

// nodeClient returns a client of another node with the server's token, which it keeps as secret as that does.
func nodeClient(ctx context.Context, server *admin.Client, node string) *admin.Client {
	url := "https://" + node
	if !strings.HasPrefix(server.Address, "https://") {
		url = api.NodeURL(ctx, node)
	}
	return cli.NewClientWith(url, api.Options{Timeout: nodeTimeout, Token: cli.ServerEnv.Tokens(server.Address)})
}
