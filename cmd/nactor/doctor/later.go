package doctor

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/mixed"
)

// laterNacos matches the address and the version in a node's report of a later Nacos.
var laterNacos = regexp.MustCompile(mixed.DescribeLaterNacos(`(\S+)`, `(\S+)`))

// splitLaterNacos returns a finding for each Nacos that shares a member list with Nactor nodes which
// cannot join it, and the other members.
func splitLaterNacos(all []member) (out []Finding, rest []member) {
	versions := map[string]string{} // by address
	note := func(problem string) bool {
		match := laterNacos.FindStringSubmatch(problem)
		if match != nil {
			versions[match[1]] = match[2]
		}
		return match != nil
	}
	serving := false
	for _, m := range all {
		note(m.problem)
		note(m.notReady)
		for _, n := range m.nodes {
			if note(n.ExtendInfo.Problem) && m.notReady == "" { // only Nactor reports it
				serving = true
			}
		}
	}

	rest = slices.DeleteFunc(slices.Clone(all), func(m member) bool { return versions[m.address] != "" })
	for _, address := range slices.Sorted(maps.Keys(versions)) {
		advice := mixed.LaterNacosAdvice
		if serving {
			advice = "the Nactor nodes serve without it, so leave them running: stop Nacos at " + address + ", and start Nactor there. " +
				"If nactor upgrade replace was interrupted there, run it again instead"
		}
		out = append(out, newFinding("version", Wrong, mixed.DescribeLaterNacos(address, versions[address]), advice))
		for i, m := range rest { // a node's own advice would repeat or contradict this one
			rest[i].notReady = strings.TrimSuffix(m.notReady, "; "+mixed.LaterNacosProblem(address, versions[address]))
		}
	}
	return out, rest
}
