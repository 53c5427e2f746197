package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/distro/handover"
	"nactor/internal/naming/switchover"
)

// Finding is the result of one check, as that of an upgrade.
type Finding = handover.Finding

// The levels. What is wrong does not work, or will not for long.
const (
	OK    = handover.OK
	Note  = handover.Note
	Wrong = handover.Level("wrong")
)

func say(check string, level handover.Level, found, toDo string) Finding {
	return Finding{Check: check, Level: level, Found: found, ToDo: toDo}
}

// How far clocks may be apart. Nodes bear a minute.
const (
	clocksApart    = 2 * time.Second
	clocksTooApart = 30 * time.Second
)

// fewFiles is a limit that is reached by some thousand clients: each takes a descriptor.
const fewFiles = 10_000

// judge says what the members of a cluster look like. The one that was asked first may be a load balancer.
func judge(all []member) (out []Finding) {
	for _, check := range []func([]member) []Finding{members, views, ports, clocks, releases, checkSettings, limits, signIn} {
		out = append(out, check(all)...)
	}
	return out
}

func members(all []member) (out []Finding) {
	count := 0
	for _, m := range all {
		if m.listed {
			count++
		}
		switch {
		case m.silent != nil && m.state != "" && m.state != "UP":
			out = append(out, say("members", Wrong, m.address+" is "+m.state, "start it. If it is gone for good: nactor members remove "+m.address))
		case m.silent != nil:
			out = append(out, say("members", Wrong, fmt.Sprintf("the others see %s, and from here it does not answer: %v", m.address, m.silent), "let clients reach this address, too"))
		case m.notReady != "":
			out = append(out, say("members", Wrong, m.address+" is not ready: "+m.notReady, "if this does not pass, logs/nacos.log there says more"))
		case m.problem != "":
			out = append(out, say("members", Wrong, m.problem, "logs/nacos.log there says more"))
		}
	}
	switch {
	case count == 0 && all[0].refused:
		out = append(out, say("members", Note, "the server tells its nodes to administrators only, so only "+all[0].address+" was looked at", "sign in with nactor login, and run this again"))
	case len(out) > 0:
	case count == 0:
		out = append(out, say("members", Wrong, all[0].address+" answers, and does not list its nodes", "is it a Nacos server? Name another one with --server host:port"))
	case count == 1:
		out = append(out, say("members", OK, "this server is alone, and ready", ""))
	default:
		out = append(out, say("members", OK, fmt.Sprintf("%d nodes are up and ready", count), ""))
	}
	if count == 2 {
		out = append(out, say("members", Note, "there are two nodes: while one is down, the other one takes no persistent changes", "add a third node"))
	}
	return out
}

// views looks whether all see the same nodes up.
func views(all []member) (out []Finding) {
	for _, of := range all {
		up, down := "", ""
		for _, m := range all {
			switch state, known := m.sees[of.address]; {
			case m.silent != nil || len(m.sees) == 0 || m.address == of.address:
			case state == "UP":
				up = m.address
			case known:
				down = m.address
			}
		}
		if up != "" && down != "" {
			out = append(out, say("members", Wrong, fmt.Sprintf("%s sees %s, and %s does not", up, of.address, down), "look at the network between the last two: nodes need all ports of each other"))
		}
	}
	return out
}

func ports(all []member) (out []Finding) {
	for _, m := range all {
		if m.silent == nil && m.unheard != nil && !(m.version != "" && switchover.Old(m.version)) {
			out = append(out, say("ports", Wrong, fmt.Sprintf("clients of 2.x do not reach %s: %v", clientPort(m.address), m.unheard),
				"open this port, too, in firewalls, containers and load balancers: it is always the HTTP port + 1000"))
		}
	}
	if len(out) == 0 {
		out = append(out, say("ports", OK, "clients of 1.x and 2.x reach all nodes that answer", ""))
	}
	return out
}

func clocks(all []member) []Finding {
	told := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return len(m.sees) == 0 || !m.listed })
	if len(told) < 2 {
		return nil
	}
	byClock := func(a, b member) int { return int(a.ahead - b.ahead) }
	slow, fast := slices.MinFunc(told, byClock), slices.MaxFunc(told, byClock)
	apart := fast.ahead - slow.ahead
	level := Note
	switch {
	case apart < clocksApart:
		return []Finding{say("clocks", OK, "all nodes have the same time", "")}
	case apart >= clocksTooApart:
		level = Wrong
	}
	return []Finding{say("clocks", level, fmt.Sprintf("the clock of %s is %s ahead of that of %s", fast.address, apart.Round(time.Second), slow.address),
		"let all machines get their time from the same servers (chrony, systemd-timesyncd)")}
}

// releases looks whether an update was left half done.
func releases(all []member) []Finding {
	return differ(all, "release", Note, "finish the update: nodes of two releases work together, but do only what the older one can",
		func(m member) string {
			if m.release == "" {
				return "an older one, or Java"
			}
			return m.release
		})
}

func checkSettings(all []member) []Finding {
	const same = "make conf/application.properties the same on all nodes, and restart them one by one"
	return slices.Concat(
		differ(all, "settings", Wrong, same, func(m member) string { return "nacos.core.auth.enabled=" + m.SignIn }),
		differ(all, "settings", Wrong, same, func(m member) string { return "nacos.functionMode=" + or(m.Functions, "all") }),
		differ(all, "settings", Note, "finish the upgrade: nactor upgrade status says what is left", func(m member) string { return "Nacos " + m.version }),
		differ(all, "settings", Wrong, "a token of one node is refused by another: give all nodes the same nacos.core.auth.plugin.nacos.token.secret.key",
			func(m member) string {
				if m.refused {
					return "token refused"
				}
				return "token taken"
			}))
}

// differ tells of nodes that answer and differ in something.
func differ(all []member, check string, level handover.Level, toDo string, in func(member) string) []Finding {
	by := map[string][]string{}
	for _, m := range all {
		if m.listed && m.silent == nil {
			by[in(m)] = append(by[in(m)], m.address)
		}
	}
	if len(by) < 2 {
		return nil
	}
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, what+" on "+strings.Join(by[what], ", "))
	}
	return []Finding{say(check, level, strings.Join(parts, "; "), toDo)}
}

// limits looks at what runs out.
func limits(all []member) (out []Finding) {
	add := func(m member, check string, level handover.Level, found, toDo string) {
		out = append(out, say(check, level, m.address+" "+found, toDo))
	}
	for _, m := range all {
		most, open := m.metrics["process_max_fds"], m.metrics["process_open_fds"]
		const raise = "raise the limit: LimitNOFILE= in a systemd unit, or ulimit -n. Each client takes one"
		switch {
		case most > 0 && open > 0.8*most:
			add(m, "open files", Wrong, fmt.Sprintf("has %.0f files and connections open, and may have %.0f", open, most), raise)
		case most > 0 && most < fewFiles:
			add(m, "open files", Note, fmt.Sprintf("may have only %.0f files and connections open", most), raise)
		}
		if n := m.metrics["nactor_request_memory_refused_total"]; n > 0 {
			add(m, "memory", Note, fmt.Sprintf("has refused %.0f large requests for want of memory", n), "give it more memory")
		}
		if most, used := m.metrics["go_gc_gomemlimit_bytes"], m.metrics["process_resident_memory_bytes"]; most > 0 && used > 0.9*most {
			add(m, "memory", Note, fmt.Sprintf("takes %.0f MB of the %.0f MB that it may take, and gets slower", used/1e6, most/1e6), "give it more memory")
		}
		if up, there := m.metrics["nactor_database_up"]; there && up == 0 {
			add(m, "database", Wrong, "does not reach its database: configurations, users and namespaces cannot be changed", "logs/nacos.log there says why")
		}
	}
	return out
}

// signIn looks at who can do what, by the server that was asked first.
func signIn(all []member) (out []Finding) {
	i := max(0, slices.IndexFunc(all, func(m member) bool { return m.SignIn != "" }))
	first := all[i]
	if first.SignIn == "false" {
		out = append(out, say("sign-in", Note, "nobody has to sign in: who reaches the server can read and change configurations and services", "set nacos.core.auth.enabled=true, unless all who reach it may"))
	}
	if first.WantsAdmin == "true" {
		out = append(out, say("sign-in", Wrong, "there is no administrator", "run nactor user create nacos --admin on the machine of a node"))
	}
	for _, m := range all {
		if m.shippedUser {
			out = append(out, say("sign-in", Wrong, "the user nacos has the password that Nacos was shipped with", "change it: nactor user password nacos"))
		}
		if m.shippedKey {
			out = append(out, say("sign-in", Wrong, "tokens are taken that everybody can make: their key is the one that Nacos was shipped with",
				"close double write when the upgrade is done, or replace nacos.core.auth.default.token.secret.key"))
		}
	}
	if len(out) == 0 && first.SignIn == "true" {
		out = append(out, say("sign-in", OK, "clients have to sign in, and nothing is as it was shipped", ""))
	}
	return out
}

func or(s, def string) string {
	if s == "" {
		return def
	}
	return s
}
