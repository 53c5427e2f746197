package pushtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// The bounds of docs/consistency.md.
const (
	// visibleWithin is how soon an acknowledged request, or a close, is listed and pushed everywhere.
	visibleWithin = time.Second
	// AfterNodeLoss is how long the instances of a connection may outlive its node, or remain beside
	// those of the client's next connection.
	AfterNodeLoss = 38 * time.Second
	// AfterReset is how long they may outlive a connection that was asked to reconnect.
	AfterReset = 40 * time.Second
	// AfterOutage is how long they may be listed once a node is ready after a restart of all.
	AfterOutage = 31 * time.Second
)

// instant is the time since the start of a run.
type instant = time.Duration

const never = instant(1 << 60)

// Instance is one instance of a provider. The IP address is the provider's.
type Instance struct {
	Port     int
	Protocol string // its only metadata
}

func (in Instance) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%d/%s", in.Port, in.Protocol), "/")
}

// state is the sorted instances of one provider in one service.
type state []Instance

func newState(instances ...Instance) state {
	return slices.SortedFunc(slices.Values(instances), func(a, b Instance) int {
		return cmp.Or(cmp.Compare(a.Port, b.Port), cmp.Compare(a.Protocol, b.Protocol))
	})
}

// request is a state that a provider requested in all its services. Its death is an empty one.
type request struct {
	state
	call, ret instant       // ret is never unless it was acknowledged
	within    time.Duration // how soon after ret the earlier states are gone
}

// leftover is the state of an earlier connection, which may be shown for a limited time.
type leftover struct {
	state
	from   instant
	within time.Duration
}

// timeline is what one provider has done.
type timeline struct {
	name, ip  string
	services  int       // it registers in the services below this number
	requests  []request // the first is empty
	leftovers []leftover
}

func newTimeline(name, ip string, services int) *timeline {
	return &timeline{name: name, ip: ip, services: services, requests: []request{{}}}
}

func (p *timeline) current() state { return p.requests[len(p.requests)-1].state }

// source is how an observation was made.
type source string

const (
	listed source = "lists"
	pushed source = "is pushed"
	// cached samples a subscriber's last push, so that a push that never comes is a violation too.
	cached source = "still has"
)

// view is one service's instances, by IP address.
type view map[string]shown

type shown struct {
	state
	unhealthy bool
}

// observation is a view that a node or a subscriber had at some time between from and to.
type observation struct {
	observer string
	source   source
	service  int
	from, to instant
	view     view
}

// exception is a time during which some parties are not up to date.
type exception struct {
	parties          []string
	from, end, until instant // the fault lasts until end, and its effects until until
	partition        bool    // the parties are one side of a partition, and not merely delayed
}

// history is everything that the rules are checked against.
type history struct {
	providers    []*timeline
	observations []observation // in order, for each observer and service
	exceptions   []*exception
	stalls       func(from, to instant) time.Duration // what the machine's load adds to a bound
}

func (h *history) deadline(from instant, d time.Duration) instant {
	if from == never {
		return never
	}
	return from + d + h.stalls(from, from+d)
}

// violation is an observation that breaks a rule for one provider.
type violation struct {
	rule, provider, problem string
	observation
	got state
}

// progress is what one observer has shown of one provider in one service.
type progress struct {
	removal   int     // the latest empty request that it has shown; 0 if none
	removedAt instant // when it first did
	listedAt  instant // when it last listed the provider or was pushed it, as healthy
}

// check returns all violations.
func (h *history) check() (out []violation) {
	type key struct {
		observer, ip string
		service      int
	}
	seen := map[key]progress{}
	for _, o := range h.observations {
		unknown := maps.Clone(o.view)
		for _, p := range h.providers {
			if o.service >= p.services {
				continue
			}
			delete(unknown, p.ip)
			k := key{o.observer, p.ip, o.service}
			before := seen[k]
			if rule, problem := h.judge(p, o, &before); rule != "" {
				out = append(out, violation{rule, p.name, problem, o, o.view[p.ip].state})
			}
			seen[k] = before
		}
		for ip, got := range unknown {
			out = append(out, violation{"R3", ip, "never registered", o, got.state})
		}
	}
	return out
}

// judge returns the rule that an observation breaks for one provider, if any.
func (h *history) judge(p *timeline, o observation, seen *progress) (rule, problem string) {
	got := o.view[p.ip]
	from, separated := o.from, false
	for _, e := range h.exceptions {
		applies := slices.Contains(e.parties, o.observer) != (e.partition && slices.Contains(e.parties, p.name))
		if applies && o.to >= e.from && o.from <= e.until {
			from = min(from, e.from)
			separated = separated || e.partition && seen.listedAt < e.end
		}
	}
	switch live := len(got.state) > 0 && !got.unhealthy; {
	case live && o.source != cached:
		seen.listedAt = o.from
	case !live && separated:
		return "", ""
	}

	// The requests from first to last may have been in effect.
	first, last := 0, 0
	for i, r := range p.requests {
		if r.call <= o.to {
			last = i
		}
		if h.deadline(r.ret, r.within) < from {
			first = i
		}
	}
	if seen.listedAt > 0 && from == o.from {
		first = max(first, 1) // this observer is past the time before the first registration
	}
	// After the removal is shown, the margin allows for a subscriber that moves to a slower node.
	if len(got.state) > 0 && seen.removal == last && last > 0 && h.deadline(seen.removedAt, visibleWithin) < from {
		return "R2", "back after it was gone"
	}
	ended := len(p.requests[last].state) == 0
	if len(got.state) == 0 && ended && seen.removal != last {
		seen.removal, seen.removedAt = last, o.to
	}
	if got.unhealthy && !ended {
		return "R1", "unhealthy"
	}
	for _, r := range p.requests[first : last+1] {
		if slices.Equal(got.state, r.state) {
			return "", ""
		}
		for _, l := range p.leftovers {
			if l.from <= o.to && from <= h.deadline(l.from, l.within) &&
				slices.Equal(got.state, slices.Compact(newState(slices.Concat(r.state, l.state)...))) {
				return "", ""
			}
		}
	}
	switch {
	case len(got.state) == 0 && first == last:
		return "R1", "missing"
	case len(got.state) == 0:
		return "R3", "missing between two states"
	case ended && first == last:
		return "R2", "not gone in time"
	case slices.ContainsFunc(p.requests[:first], func(r request) bool { return slices.Equal(got.state, r.state) }):
		return "R3", "in an outdated state"
	}
	return "R3", "in a state that it never requested"
}

// checkCurrent returns an error unless an observation shows exactly the provider's last request.
func (p *timeline) checkCurrent(o observation) error {
	if got := o.view[p.ip]; o.service < p.services && (got.unhealthy || !slices.Equal(got.state, p.current())) {
		return fmt.Errorf("%s %s %v of %q in %s (unhealthy: %v), want %v",
			o.observer, o.source, got.state, p.name, serviceName(o.service), got.unhealthy, p.current())
	}
	return nil
}

// summarize returns one line for each provider and problem, with the first example.
func summarize(violations []violation) (lines []string) {
	groups := map[string][]violation{}
	for _, v := range violations {
		title := fmt.Sprintf("%s: %q is %s", v.rule, v.provider, v.problem)
		groups[title] = append(groups[title], v)
	}
	for _, title := range slices.Sorted(maps.Keys(groups)) {
		services, observers, empty := map[int]bool{}, map[string]bool{}, 0
		first, last := groups[title][0], instant(0)
		for _, v := range groups[title] {
			services[v.service], observers[v.observer], last = true, true, max(last, v.to)
			if v.to < first.to {
				first = v
			}
			if v.source == pushed && len(v.view) == 0 {
				empty++
			}
		}
		lines = append(lines, fmt.Sprintf("%s: from %.1f to %.1f s, in %d services, at %s; %d pushes without any instance. First, %s %s %v of it in %s",
			title, first.to.Seconds(), last.Seconds(), len(services), strings.Join(slices.Sorted(maps.Keys(observers)), ", "), empty,
			first.observer, first.source, first.got, serviceName(first.service)))
	}
	return lines
}
