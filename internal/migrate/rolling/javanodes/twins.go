package javanodes

import (
	"fmt"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/ipaddr"
)

// maxTwinFindings limits the addresses that [Preflight] names.
const maxTwinFindings = 200

// checkTwins reports the instances that will hold back the switch to 2.0. They do not hinder the
// replacement of nodes.
func (p *preflight) checkTwins(all []naming.Twins) {
	const check = "switch to 2.0"
	if len(all) == 0 {
		p.add(check, finding.OK, "no ip:port is in several clusters of a service", "")
		return
	}
	for _, t := range all[:min(maxTwinFindings, len(all))] {
		clusters, kind := []string{t.Listed.Cluster}, "persistent"
		for _, in := range t.Hidden {
			clusters = append(clusters, in.Cluster)
		}
		if t.Listed.Ephemeral {
			kind = "ephemeral"
		}
		slices.Sort(clusters)
		p.add(check, finding.Warning, fmt.Sprintf("%s has %s (%s) in the clusters %s",
			switchover.ServiceName(t.Key), ipaddr.JoinHostPort(t.Listed.IP, t.Listed.Port), kind, strings.Join(clusters, ", ")), "")
	}
	p.add(check, finding.Warning, fmt.Sprintf("2.0 lists an ip:port in only one cluster, so the switch will wait; addresses affected: %d", len(all)),
		switchover.Remedy+" once a node runs Nactor")
}

// twinsIn returns the twins among the instances that any of the nodes lists, sorted.
func twinsIn(byNode []nacosclient.Lists, ephemeral distro.Datums) (all []naming.Twins) {
	instances := map[naming.Key][]*naming.Instance{}
	for _, node := range byNode {
		for k, list := range node {
			unmatched := map[naming.Addr]bool{} // a listing does not say which instances are ephemeral
			for i := range ephemeral[k] {
				unmatched[ephemeral[k][i].ToNaming().Addr()] = true
			}
			for _, in := range list.Instances {
				in.Ephemeral = unmatched[in.Addr()]
				delete(unmatched, in.Addr())
			}
			instances[k] = append(instances[k], list.Instances...)
		}
	}
	for k, list := range instances {
		slices.SortFunc(list, (*naming.Instance).Compare)
		v := &naming.View{Key: k, DataModel: naming.V1}
		v.SetInstances(slices.CompactFunc(list, func(a, b *naming.Instance) bool { return a.Compare(b) == 0 }))
		all = append(all, v.Twins()...)
	}
	slices.SortFunc(all, naming.Twins.Compare)
	return all
}
