package doctor

import (
	"fmt"
	"math"
	"slices"
	"time"

	"nactor/internal/admission"
	"nactor/internal/events"
	"nactor/internal/sys/socket"
)

// overload is an [admission.Episode] as a node reports it.
type overload struct {
	Resource events.Cause
	Since    time.Time
	Rejected uint64
	Heaviest []events.Share
}

// memoryWarning is the share of the admission limit from which doctor warns, as the alert rule does.
const memoryWarning = 0.8

// memory returns the bytes that a node holds, and those from which it rejects new clients. The limit is 0
// if it reports none.
func (m *member) memory() (held, limit float64) {
	return m.metrics["nactor_memory_held_bytes"], m.metrics["nactor_memory_admission_limit_bytes"]
}

// demand is what some clients need of a node.
type demand struct{ bytes, grpc, http float64 }

var oneClient = demand{bytes: admission.ClientBytes, grpc: 1}

// demand returns what a node's clients would need of the others.
func (m *member) demand() demand {
	return demand{m.metrics["nactor_memory_connections_bytes"], m.metrics["nactor_connections"], m.metrics["nactor_http_connections"]}
}

// room returns how many times a demand fits into a node, up to a multiple of its admission limit, and the limit
// that decides. A limit that the node does not report is left out.
func (m *member) room(d demand, factor float64) (times float64, decides string) {
	held, memory := m.memory()
	files := uint64(m.metrics["process_max_fds"])
	times = math.Inf(1)
	for _, l := range []struct {
		name                string
		limit, used, needed float64
	}{
		{"memory", factor * memory, held, d.bytes},
		{"nactor.grpc.max-clients", m.metrics["nactor_connections_limit"], m.metrics["nactor_connections"], d.grpc},
		{"nactor.http.max-connections", m.metrics["nactor_http_connections_limit"], m.metrics["nactor_http_connections"], d.http},
		{"ulimit -n", float64(files - socket.Reserve(files)), m.metrics["process_open_fds"], d.grpc + d.http},
	} {
		if fit := max(l.limit-l.used, 0) / l.needed; l.limit > 0 && l.needed > 0 && fit < times {
			times, decides = fit, l.name
		}
	}
	return times, decides
}

// moreRoom is the remedy for a limit that [member.room] names.
func moreRoom(limit string) string {
	if limit == "memory" {
		return "give the nodes more memory, or add nodes if they have many clients"
	}
	return "raise " + limit + ", or add nodes"
}

// checkMemory reports how far each node is from its admission limit, and how many more clients it accepts.
func checkMemory(all []member) (out []Finding) {
	hasRoom := slices.ContainsFunc(all, func(m member) bool {
		clients, _ := m.room(oneClient, 1)
		return m.listed && m.unreachable == nil && m.notReady == "" && clients >= 1
	})
	for _, m := range all {
		held, limit := m.memory()
		if limit == 0 {
			continue
		}
		found := fmt.Sprintf("%s holds %.0f MiB, and rejects new clients from %.0f MiB", m.address, held/(1<<20), limit/(1<<20))
		clients, decides := m.room(oneClient, 1)
		room := fmt.Sprintf(": room for about %.0f more 2.x clients", math.Floor(clients))
		if decides != "memory" {
			room += ", limited by " + decides
		}
		switch {
		case held >= limit && !hasRoom:
			out = append(out, newFinding("memory", Wrong, found, moreRoom("memory")))
		case held > memoryWarning*limit, clients < 1:
			out = append(out, newFinding("memory", Note, found+room, moreRoom(decides)))
		default:
			out = append(out, newFinding("memory", OK, found+room, ""))
		}
	}
	return out
}

// checkFailover reports the node whose clients the others are least able to take, unless all would fit.
func checkFailover(all []member) (out []Finding) {
	up := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return !m.listed || m.unreachable != nil })
	worst := 1.0
	for _, failed := range up {
		d, share, most, limit := failed.demand(), 0.0, -1.0, "" // the limit of the node with most room
		for _, m := range up {
			if m.address == failed.address {
				continue
			}
			times, decides := m.room(d, admission.FailoverFactor)
			if share += times; times > most {
				most, limit = times, decides
			}
		}
		if clients := d.grpc + d.http; len(up) > 1 && share < worst {
			worst = share
			out = []Finding{newFinding("failover", Note, fmt.Sprintf(
				"if %s fails, the other nodes have room for only about %.0f of its %.0f connections, limited by %s",
				failed.address, math.Floor(share*clients), clients, limit), moreRoom(limit))}
		}
	}
	return out
}

// checkOverloads reports the current overloads, and who causes them.
func checkOverloads(all []member) (out []Finding) {
	for _, m := range all {
		if !m.listed && len(all) > 1 {
			continue // a load balancer: the node behind it is listed too
		}
		for _, o := range m.Overloads {
			found := fmt.Sprintf("%s has been overloaded (%s) since %s; rejections: %d",
				m.address, o.Resource, o.Since.Local().Format(time.DateTime), o.Rejected)
			level, advice := Note, "give the nodes more "+string(o.Resource)
			if o.Rejected > 0 {
				level = Wrong
			}
			switch {
			case len(o.Heaviest) > 0:
				found += "; heaviest clients: " + events.JoinShares(o.Heaviest)
				advice = "look for a loop or a leak in these clients, or " + advice
			case m.DefaultPassword == "unknown": // it does not take this caller for an administrator
				advice = "to see the heaviest clients, run this on that node, or as an administrator after nactor login"
			}
			out = append(out, newFinding("overload", level, found, advice))
		}
	}
	return out
}
