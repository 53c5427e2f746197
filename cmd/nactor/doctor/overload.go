package doctor

import (
	"fmt"
	"slices"
	"time"

	"nactor/internal/admission"
	"nactor/internal/events"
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
// if it reports none, as up to 0.3.0.
func (m *member) memory() (held, limit float64) {
	return m.metrics["nactor_memory_held_bytes"], m.metrics["nactor_memory_admission_limit_bytes"]
}

// room returns about how many more 2.x clients a node has memory for, up to a multiple of its limit.
func (m *member) room(factor float64) int64 {
	held, limit := m.memory()
	return admission.ClientsIn(int64(factor*limit - held))
}

// checkMemory reports how far each node is from its admission limit.
func checkMemory(all []member) (out []Finding) {
	for _, m := range all {
		held, limit := m.memory()
		if limit == 0 {
			continue
		}
		found := fmt.Sprintf("%s holds %.0f MiB, and rejects new clients from %.0f MiB", m.address, held/(1<<20), limit/(1<<20))
		room := fmt.Sprintf(": room for about %d more 2.x clients", m.room(1))
		const advice = "give it more memory, or add nodes if it has many clients"
		switch {
		case held >= limit:
			out = append(out, finding("memory", Wrong, found, advice))
		case held > memoryWarning*limit:
			out = append(out, finding("memory", Note, found+room, advice))
		default:
			out = append(out, finding("memory", OK, found+room, ""))
		}
	}
	return out
}

// checkFailover reports the node whose clients the others are least able to take, if they lack the memory.
func checkFailover(all []member) (out []Finding) {
	up := slices.DeleteFunc(slices.Clone(all), func(m member) bool { return !m.listed || m.unreachable != nil })
	if len(up) < 2 {
		return nil
	}
	var total, worst int64
	for _, m := range up {
		if _, limit := m.memory(); limit == 0 {
			return nil // its room is unknown
		}
		total += m.room(admission.FailoverFactor)
	}
	for _, m := range up {
		clients, room := int64(m.metrics["nactor_connections"]), total-m.room(admission.FailoverFactor)
		if clients-room > worst {
			worst = clients - room
			out = []Finding{finding("failover", Note,
				fmt.Sprintf("if %s fails, the other nodes have room for only about %d of its %d 2.x clients", m.address, room, clients),
				"give the nodes more memory, or add a node")}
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
			out = append(out, finding("overload", level, found, advice))
		}
	}
	return out
}
