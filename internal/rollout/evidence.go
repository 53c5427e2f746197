package rollout

import (
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs/center"
)

// recordFormat is the version of [Record]. Those of 0.3.0 have none, and no [Evidence].
const recordFormat = 2

const (
	maxStoredControls = 128
	// controlRetention is how long a control is remembered after it has left.
	controlRetention = time.Hour
)

// Evidence is what the signals have shown since the start of a rollout. The driver has all of it.
// The record has what the next driver cannot observe again.
type Evidence struct {
	Revision int `json:"revision"` // increases whenever it is stored
	// Clock is the time for which the rollout has been watched. It depends on no node's wall clock.
	Clock    time.Duration     `json:"clock"`
	Clients  []client          `json:"clients"`            // sorted by IP
	Counted  map[uint64]uint64 `json:"counted,omitempty"`  // the last exit of each log; shared, so replace it
	Waived   []App             `json:"waived,omitempty"`   // a person has accepted that they have no canary
	QueryBad time.Duration     `json:"queryBad,omitempty"` // in this step
	// WrittenOff is when a person last continued without the canaries that were down.
	WrittenOff time.Duration `json:"writtenOff,omitempty"`
}

func (e *Evidence) find(ip string) (int, bool) {
	return slices.BinarySearchFunc(e.Clients, ip, func(c client, ip string) int { return strings.Compare(c.IP, ip) })
}

// newExits returns the exits that have not been counted yet, by address, and marks them.
func (e *Evidence) newExits(exits []center.Exit) (byIP map[string]int) {
	counted := e.Counted
	for _, x := range exits {
		if x.Seq <= counted[x.Log] {
			continue
		}
		if byIP == nil {
			byIP, e.Counted = map[string]int{}, map[uint64]uint64{}
			maps.Copy(e.Counted, counted)
		}
		byIP[x.IP]++
		e.Counted[x.Log] = max(e.Counted[x.Log], x.Seq)
	}
	return byIP
}

// adopt adds the addresses that it does not know yet. Unless this is a driver's first observation,
// they are new.
func (e *Evidence) adopt(o *Observation, baseMD5 string, first bool) {
	var earlier map[string]int // exits with the old content, by address
	known, i := len(e.Clients), 0
	for _, s := range o.Samples {
		for i < known && e.Clients[i].IP < s.IP {
			i++
		}
		if len(s.Processes) == 0 || i < known && e.Clients[i].IP == s.IP {
			continue
		}
		if earlier == nil {
			earlier = map[string]int{}
			for _, x := range o.Exits {
				if x.MD5 == baseMD5 {
					earlier[x.IP]++
				}
			}
		}
		c := client{
			IP: s.IP, Since: e.Clock, New: !first, FailedAt: e.Clock, Flaky: keepsFailing(earlier[s.IP], len(s.Processes)),
			Running: len(s.Processes), Serving: s.serving(), Sick: s.health(HealthFailed) != nil, sample: s,
		}
		c.settle(s, o)
		e.Clients = append(e.Clients, c)
	}
	if len(e.Clients) > known {
		e.Clients = slices.DeleteFunc(e.Clients, func(c client) bool {
			return !c.Canary && c.Running == 0 && e.Clock-c.FailedAt > controlRetention
		})
		slices.SortFunc(e.Clients, func(a, b client) int { return strings.Compare(a.IP, b.IP) })
	}
}

// enlist makes canaries of the addresses, and reports whether one was none yet.
func (e *Evidence) enlist(ips []string) (added bool) {
	for _, ip := range ips {
		if i, found := e.find(ip); found && !e.Clients[i].Canary {
			e.Clients[i].enlist(e.Clock)
			added = true
		}
	}
	return added
}

// update applies an observation. It reports whether a client has failed, and whether a canary has
// not held the content since the last one.
func (e *Evidence) update(o *Observation, m moment) (failed, interrupted bool) {
	exits, samples := e.newExits(o.Exits), o.Samples
	for i := range e.Clients {
		c := &e.Clients[i]
		for len(samples) > 0 && samples[0].IP < c.IP {
			samples = samples[1:]
		}
		s := Sample{Instances: c.sample.Instances}
		if len(samples) > 0 && samples[0].IP == c.IP {
			s = samples[0]
		} else if c.Running == 0 {
			s.Instances = nil
		}
		failure := c.update(s, o, exits[c.IP], m)
		failed = failed || failure
		interrupted = interrupted || c.Canary && !c.Excused && (failure || c.Sick || exits[c.IP] > 0 || s.serving() < c.Serving)
	}
	return failed, interrupted
}

// forgive forgets the failures so far, and excuses the canaries that keep failing.
func (e *Evidence) forgive() {
	for i := range e.Clients {
		if c := &e.Clients[i]; c.Canary {
			c.Excused = c.Excused || c.repeats() > 0 || c.Sick
			c.Outages, c.Exits, c.Prompt = 0, 0, false
		}
	}
}

// store writes the evidence to a record: the canaries, some controls that have failed or are new,
// and one control of each application. So none is overlooked while its clients reconnect, and an outage
// of all is not taken for one of the canaries.
func (e *Evidence) store(r *Record) {
	e.Revision++
	stored, apps, controls := *e, map[App]bool{}, 0
	stored.Clients, r.Canaries = nil, nil
	for _, c := range e.Clients {
		canary := slices.Contains(r.IPs, c.IP)
		keep := canary
		if !keep && (c.failures() > 0 || c.New) && controls < maxStoredControls {
			keep, controls = true, controls+1
		}
		for _, app := range c.Apps {
			if !canary && c.Running > 0 && !apps[app] {
				keep, apps[app] = true, true
			}
		}
		if keep {
			c.sample, c.normal, c.absent, c.missingSince = Sample{}, Sample{}, 0, 0
			stored.Clients = append(stored.Clients, c)
		}
	}
	r.Format, r.Evidence = recordFormat, &stored
}

// evidenceOf returns what a driver starts from. If the record has none, that is the observation.
func evidenceOf(r *Record, o *Observation) (e Evidence) {
	if stored := r.evidence(); stored != nil {
		e = *stored
		e.Clients = slices.Clone(e.Clients)
		e.Clock += promptWindow // nobody knows how long there was no driver
		for i := range e.Clients {
			e.Clients[i].missingSince = e.Clock
		}
		e.adopt(o, r.BaseMD5, true)
		return e
	}
	e.newExits(o.Exits)
	e.adopt(o, r.BaseMD5, true)
	for _, c := range r.Canaries {
		if i, found := e.find(c.IP); !found { // between two polls, or gone
			e.Clients = slices.Insert(e.Clients, i, client{IP: c.IP, Apps: []App{{}}, Processes: 1, Running: 1})
		}
	}
	e.enlist(r.IPs)
	e.Clock += 2 * promptWindow // these canaries have had the change for an unknown time
	return e
}

// evidence returns the stored evidence, or nil if another release has written the record.
func (r *Record) evidence() *Evidence {
	if r.Format != recordFormat {
		return nil
	}
	return r.Evidence
}
