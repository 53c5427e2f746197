package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/finding"
	"nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
)

// Finding is the result of one check. The upgrade preflight uses the same type.
type Finding = finding.Finding

// The levels of a finding. Wrong means that something is broken, or soon will be.
const (
	OK    = finding.OK
	Note  = finding.Warning
	Wrong = finding.Level("wrong")
)

func newFinding(check string, level finding.Level, found, advice string) Finding {
	return Finding{Check: check, Level: level, Found: found, Advice: advice}
}

// The clock skew at which a finding gets each level. Nodes tolerate up to a minute.
const (
	clockSkewNote  = 2 * time.Second
	clockSkewWrong = 30 * time.Second
)

// lowFileLimit is the open file limit below which doctor warns. Each client needs a descriptor, so
// a few thousand clients would exhaust a lower limit.
const lowFileLimit = 10_000

// runChecks evaluates the collected state of a cluster. One of the members may be a load balancer.
func runChecks(all []member) (out []Finding) {
	out, all = splitLaterNacos(all)
	if len(all) == 0 {
		return out
	}
	// Beside a later Nacos, some checks would take both for one cluster, and advise finishing its upgrade.
	besideLaterNacos := len(out) > 0
	checks := []func([]member) []Finding{
		checkMembers, checkViews, checkLinks, checkPorts, checkCertificates, checkClocks, checkReleases, checkSettings, checkUpgrade,
	}
	if besideLaterNacos {
		checks = []func([]member) []Finding{checkEachMember, checkLinks, checkCertificates, checkClocks}
	}
	checks = append(checks,
		checkDistances, checkLimits, checkBalance, checkMemory, checkFailover, checkOverloads, checkWebhooks, checkAuth, checkUnsupported,
	)
	for _, check := range checks {
		out = append(out, check(all)...)
	}
	return out
}

// checkEachMember reports the members that are down, not ready, or hidden from this caller.
func checkEachMember(all []member) (out []Finding) {
	for _, m := range all {
		switch {
		case m.removed && m.unreachable != nil:
			out = append(out, newFinding("members", Wrong, m.address+" was removed, but is still in the member list", adviseOnRemoved(all)))
		case m.unreachable != nil && m.state != "" && m.state != nodestate.Up,
			m.peerStates[m.address] == nodestate.Down: // another node responds at its address
			out = append(out, newFinding("members", Wrong, m.address+" is "+string(m.state),
				"start it or, if its data is lost, a node with an empty home at its address. If the address is gone for good "+
					"and the others have a quorum, run nactor members remove "+m.address))
		case nacosclient.IsTLS(m.unreachable):
			out = append(out, newFinding("certificate", Wrong, m.unreachable.Error(), "see docs/authentication.md#tls"))
		case m.unreachable != nil:
			out = append(out, newFinding("members", Wrong,
				fmt.Sprintf("%s is up for the other nodes but unreachable from this machine: %v", m.address, m.unreachable),
				"make sure that clients can reach this address"))
		case m.notReady != "" && (m.state != nodestate.Incompatible || m.problem == ""): // the other nodes know better why a node is excluded
			out = append(out, reported(m.address+" is not ready: "+m.notReady, "if this persists, see logs/nacos.log on that node"))
		case m.problem != "":
			out = append(out, reported(m.problem, "see logs/nacos.log on that node"))
		}
	}
	if !all[0].listed && all[0].denied {
		out = append(out, newFinding("members", Note,
			"listing the members needs a login, so only "+all[0].address+" was checked",
			"log in with nactor login and run this again"))
	}
	return out
}

// adviseOnRemoved says how to get rid of a member list's entry for a removed node.
func adviseOnRemoved(all []member) string {
	advice := "start a node with an empty home at that address. Or delete it from the member lists " +
		"(conf/cluster.conf, nacos.member.list or -c), and restart the others one by one"
	left := 0
	for _, m := range all {
		if m.listed && !m.removed {
			left++
		}
	}
	if left < 3 {
		advice += "; with fewer than three nodes, persistent writes fail during each restart"
	}
	return advice
}

// checkMembers is [checkEachMember], and also judges their number.
func checkMembers(all []member) []Finding {
	out := checkEachMember(all)
	count := 0
	for _, m := range all {
		if m.listed {
			count++
		}
	}
	switch {
	case len(out) > 0:
	case count == 0:
		out = append(out, newFinding("members", Wrong, all[0].address+" responds but does not list its members",
			"check that it is a Nacos server, or specify another one with --server host:port"))
	case count == 1:
		out = append(out, newFinding("members", OK, "the single node is ready", ""))
	default:
		out = append(out, newFinding("members", OK, fmt.Sprintf("%d nodes are up and ready", count), ""))
	}
	if count == 2 {
		out = append(out, newFinding("members", Note, "there are two nodes: if one is down, the other rejects persistent writes",
			"add a third node; see docs/clustering.md"))
	}
	return out
}

// reported returns the finding for a problem that a node reports. The node's own advice comes first.
func reported(problem, advice string) Finding {
	if found, ok := strings.CutSuffix(problem, ". "+nodestate.QuorumAdvice); ok {
		problem, advice = found, nodestate.QuorumAdvice
	}
	return newFinding("members", Wrong, problem, advice)
}

// checkViews reports nodes that some members see as up and others do not.
func checkViews(all []member) (out []Finding) {
	for _, subject := range all {
		up, down := "", ""
		for _, m := range all {
			switch state, known := m.peerStates[subject.address]; {
			case m.unreachable != nil || len(m.peerStates) == 0 || m.address == subject.address:
			case state == nodestate.Up:
				up = m.address
			case known && state != nodestate.Incompatible: // the network is not the cause of that
				down = m.address
			}
		}
		if up != "" && down != "" {
			out = append(out, newFinding("members", Wrong,
				fmt.Sprintf("%s sees %s as up, but %s does not", up, subject.address, down),
				"check the network between the last two; all ports between nodes must be open"))
		}
	}
	return out
}

// checkLinks reports the ports that one node cannot reach on another. The cluster may well work
// around them, but then a single further fault is enough for an outage.
func checkLinks(all []member) (out []Finding) {
	for _, m := range all {
		if len(m.brokenLinks) > 0 {
			out = append(out, newFinding("links", Wrong, m.address+" cannot reach "+strings.Join(m.brokenLinks, ", "),
				"open these ports between the nodes, in both directions"))
		}
	}
	return out
}

func checkPorts(all []member) (out []Finding) {
	for _, m := range all {
		if m.unreachable == nil && m.grpcErr != nil && !(m.version != "" && switchover.Is1X(m.version)) {
			out = append(out, newFinding("ports", Wrong, fmt.Sprintf("2.x clients cannot reach %s: %v", grpcAddress(m.address), m.grpcErr),
				"open this gRPC port (always the HTTP port + 1000) in firewalls, containers and load balancers"))
		}
	}
	switch {
	case len(out) > 0:
		return out
	case in1XMode(all): // 2.x clients get no further than the port
		return []Finding{newFinding("ports", OK, "1.x clients can reach all responding nodes, and the gRPC ports of 2.x nodes are open", "")}
	}
	return []Finding{newFinding("ports", OK, "1.x and 2.x clients can reach all responding nodes", "")}
}

func checkClocks(all []member) []Finding {
	reporting := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return len(m.peerStates) == 0 || !m.listed || m.noClock })
	if len(reporting) < 2 {
		return nil
	}
	byClock := func(a, b member) int { return int(a.clockOffset - b.clockOffset) }
	slow, fast := slices.MinFunc(reporting, byClock), slices.MaxFunc(reporting, byClock)
	skew := fast.clockOffset - slow.clockOffset
	level := Note
	switch {
	case skew < clockSkewNote:
		return []Finding{newFinding("clocks", OK, "the clocks of all nodes are in sync", "")}
	case skew >= clockSkewWrong:
		level = Wrong
	}
	return []Finding{
		newFinding("clocks", level, fmt.Sprintf("the clock of %s is %s ahead of %s", fast.address, skew.Round(time.Second), slow.address),
			"sync all machines with the same NTP servers (chrony, systemd-timesyncd)"),
	}
}

// checkReleases detects an unfinished rolling upgrade.
func checkReleases(all []member) []Finding {
	if slices.ContainsFunc(all, func(m member) bool { return m.state == nodestate.Incompatible }) {
		return nil // this mixed cluster does not work, as checkMembers reports
	}
	return reportMismatch(all, "release", Note, "finish the rolling upgrade: "+
		"a mixed cluster works, but only with the features of the older release",
		func(m member) string {
			if m.release == "" && m.notReady == "" && !runsJava(all, m.address) {
				return "an unknown release or Java Nacos"
			}
			return m.release
		})
}

func checkSettings(all []member) []Finding {
	const (
		sameAuth = "once the nodes with authentication on deny no application (see their logs/audit.log), " +
			"copy their token key to the others, set nacos.core.auth.enabled=true there, and restart those one by one"
		sameFunctions = "give all nodes the function mode that your clients need (-f of startup.sh, or this setting), and restart them one by one"
	)
	return slices.Concat(
		reportMismatch(all, "settings", Wrong, sameAuth, func(m member) string { return labeled("nacos.core.auth.enabled=", m.AuthEnabled) }),
		checkManagement(all),
		reportMismatch(all, "settings", Wrong, sameFunctions, func(m member) string {
			if !m.hasState {
				return ""
			}
			return "nacos.functionMode=" + cmp.Or(m.Functions, "all")
		}),
		reportMismatch(all, "settings", Wrong, "a token issued by one node is rejected by another: "+
			"copy nacos.core.auth.plugin.nacos.token.secret.key from the majority to the other nodes, and restart those one by one. "+
			"Then restart the applications that are denied, so that they log in again",
			func(m member) string {
				switch {
				case m.notReady != "", !m.needsLogin():
					return ""
				case m.denied:
					return "token rejected"
				}
				return "token accepted"
			}))
}

func labeled(label, value string) string {
	if value == "" {
		return ""
	}
	return label + value
}

// reportMismatch returns a finding if value differs between the reachable nodes. It is "" for a node
// that has not said, such as one that is starting.
func reportMismatch(all []member, check string, level finding.Level, advice string, value func(member) string) []Finding {
	by := map[string][]string{}
	for _, m := range all {
		if m.listed && m.unreachable == nil && value(m) != "" {
			by[value(m)] = append(by[value(m)], m.address)
		}
	}
	if len(by) < 2 {
		return nil
	}
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, what+" on "+strings.Join(by[what], ", "))
	}
	return []Finding{newFinding(check, level, strings.Join(parts, "; "), advice)}
}

// checkLimits reports nodes that are short of file descriptors or memory, or have lost their
// database.
func checkLimits(all []member) (out []Finding) {
	add := func(m member, check string, level finding.Level, found, advice string) {
		out = append(out, newFinding(check, level, m.address+" "+found, advice))
	}
	for _, m := range all {
		if m.metrics == nil && m.hasState && m.DefaultPassword != "" {
			add(m, "metrics", Note, "does not serve /actuator/prometheus, so its database, memory and open files were not checked",
				"see the management.* settings")
		}
		limit, open := m.metrics["process_max_fds"], m.metrics["process_open_fds"]
		const raise = "raise the limit: LimitNOFILE= in a systemd unit, or ulimit -n. Each client needs one descriptor"
		switch {
		case limit > 0 && open > 0.8*limit:
			add(m, "open files", Wrong, fmt.Sprintf("has %.0f open files and connections, of a limit of %.0f", open, limit), raise)
		case limit > 0 && limit < lowFileLimit:
			add(m, "open files", Note, fmt.Sprintf("is limited to %.0f open files and connections", limit), raise)
		}
		if n := m.metrics["nactor_request_memory_refused_total"]; n > 0 {
			add(m, "memory", Note, fmt.Sprintf("has rejected %.0f large requests for lack of memory", n), "give it more memory")
		}
		if limit, used := m.metrics["go_gc_gomemlimit_bytes"], m.metrics["process_resident_memory_bytes"]; limit > 0 && used > 0.9*limit {
			add(m, "memory", Note, fmt.Sprintf("uses %.0f MB of its %.0f MB limit, which slows it down", used/1e6, limit/1e6),
				"give it more memory")
		}
		if up, ok := m.metrics["nactor_database_up"]; ok && up == 0 {
			add(m, "database", Wrong, "cannot reach its database: configs, users and namespaces cannot be changed",
				"see logs/nacos.log on that node")
		}
		if m.metrics["nactor_database_restoring"] > 0 {
			add(m, "database", Wrong, "serves its local copy, because the database is incomplete or being restored",
				"let the restore finish, or repeat it. logs/nacos.log on that node says what is missing")
		}
		if n := m.metrics["nactor_database_vanished_rows"]; n > 0 {
			add(m, "database", Wrong, fmt.Sprintf("still serves %.0f configs or users that have vanished from the database", n),
				"restore them within ten minutes, or accept the loss as an administrator: POST /nacos/v1/cs/ops/localCache")
		}
	}
	return out
}

// connectionsMetric counts a node's 2.x clients.
const connectionsMetric = `nacos_monitor{module="core",name="longConnection"}`

// minImbalance is the difference in connections below which rebalancing is not worth it.
const minImbalance = 10

// checkBalance reports a ready node that has half as many 2.x clients more, or fewer, than the average.
// That is common after a rolling restart, because clients stay where they have moved.
func checkBalance(all []member) []Finding {
	var counts []float64
	var found []string
	total := 0.0
	for _, m := range all {
		if n, ok := m.metrics[connectionsMetric]; ok && m.notReady == "" && m.grpcErr == nil {
			counts, found, total = append(counts, n), append(found, fmt.Sprintf("%s has %.0f", m.address, n)), total+n
		}
	}
	if len(counts) == 0 {
		return nil
	}
	most, fewest, avg := slices.Max(counts), slices.Min(counts), total/float64(len(counts))
	if most-fewest < minImbalance || max(most-avg, avg-fewest) <= avg/2 {
		return nil
	}
	return []Finding{newFinding("connections", Note, "2.x clients are spread unevenly: "+strings.Join(found, ", "),
		"as an administrator, click Rebalance clients on the console's Nodes page, or send GET /nacos/v2/core/loader/smartReloadCluster")}
}

// checkAuth checks authentication. It takes the settings from the first member that reports them.
func checkAuth(all []member) (out []Finding) {
	i := max(0, slices.IndexFunc(all, func(m member) bool { return m.AuthEnabled != "" }))
	first := all[i]
	if first.AuthEnabled == "false" {
		out = append(out, newFinding("sign-in", Note,
			"authentication is off: anyone who can reach the server can read and change configs and services",
			"unless the network is trusted, "+settings.EnableAuthAdvice))
	}
	if first.NeedsAdmin == "true" {
		out = append(out, newFinding("sign-in", Wrong, "there is no administrator",
			"run nactor user create nacos --admin in the home directory of a node"))
	}
	if slices.ContainsFunc(all, func(m member) bool { return m.DefaultPassword == "true" }) {
		out = append(out, newFinding("sign-in", Wrong, "the user nacos has the Nacos default password",
			"first give the applications that log in as nacos users of their own, or they lose access. "+
				"Then run nactor login and nactor user password nacos"))
	}
	if slices.ContainsFunc(all, func(m member) bool { return m.AuthEnabled == "true" && m.DefaultKey == "true" }) {
		out = append(out, newFinding("sign-in", Wrong, "anyone can forge tokens: the Nacos default token key is accepted",
			"keep it while clients and Java nodes have its tokens. Nactor drops the key one token lifetime after it has replaced "+
				"Nacos 2.x, or, coming from 1.x, after you turn off double write"))
	}
	if len(out) == 0 && first.AuthEnabled == "true" {
		out = append(out, newFinding("sign-in", OK, "authentication is on and no default credentials are in use", ""))
	}
	return out
}
