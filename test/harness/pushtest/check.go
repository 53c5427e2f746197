package pushtest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nactor/test/harness/listcheck"
)

// The limits for [Provider.MayLinger].
const (
	AfterNodeLoss = listcheck.AfterNodeLoss
	AfterReset    = listcheck.AfterReset
	AfterOutage   = listcheck.AfterOutage
)

type instant = listcheck.Instant

const never = listcheck.Never

// Instance is one instance of a provider. The IP address is the provider's.
type Instance struct {
	Port     int
	Protocol string // its only metadata
}

// state is the sorted instances of one provider in one service.
type state = []listcheck.Instance

func newState(s state, more ...Instance) state {
	for _, in := range more {
		s = append(s, listcheck.Instance{Port: in.Port, Protocol: in.Protocol})
	}
	slices.SortFunc(s, func(a, b listcheck.Instance) int { return cmp.Or(a.Port-b.Port, cmp.Compare(a.Protocol, b.Protocol)) })
	return s
}

// request is a state that a provider requested in all its services. Its death is an empty one.
type request struct {
	state
	call, ret instant // ret is never unless it was acknowledged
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
	if from == never || d == never {
		return never
	}
	return from + d + h.stalls(from, from+d)
}

// violation is an observation that breaks a rule for one provider.
type violation struct {
	rule     listcheck.Rule
	provider string
	observation
	got state
}

// progress is what one observer has shown of one provider in one service.
type progress struct {
	listcheck.Memory
	listedAt instant // when it last listed the provider or was pushed it, as healthy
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
			if rule := h.judge(p, o, &before); rule != "" {
				out = append(out, violation{rule, p.name, o, o.view[p.ip].state})
			}
			seen[k] = before
		}
		for ip, got := range unknown {
			out = append(out, violation{listcheck.Unrequested, ip, o, got.state})
		}
	}
	return out
}

// judge returns the rule that an observation breaks for one provider, if any.
func (h *history) judge(p *timeline, o observation, seen *progress) listcheck.Rule {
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
		return ""
	}

	// Leftovers come first, as writes of an earlier connection that are never due.
	var writes []listcheck.Write
	var due, gone []instant
	for _, l := range p.leftovers {
		if l.from <= o.to && len(l.state) > 0 {
			writes, due, gone = append(writes, listcheck.Write{Instances: l.state, Conn: "earlier"}), append(due, never), append(gone, h.deadline(l.from, l.within))
		}
	}
	first, ended := len(writes), false
	for i, r := range p.requests {
		if r.call > o.to {
			break
		}
		visible := h.deadline(r.ret, listcheck.Visible)
		if i == 1 && seen.listedAt > 0 && from == o.from {
			visible = min(visible, from-1) // this observer is past the time before the first registration
		}
		for earlier := first; earlier < len(gone); earlier++ {
			gone[earlier] = min(gone[earlier], visible)
		}
		writes, due, gone = append(writes, listcheck.Write{Instances: r.state}), append(due, visible+1), append(gone, never)
		ended = len(r.state) == 0
	}
	limits := listcheck.Client{
		Writes: writes,
		Due:    func(i int) instant { return due[i] },
		Kept:   func(int) instant { return never },
		Gone:   func(i int) instant { return gone[i] },
		// The margin allows for a subscriber that moves to a slower node.
		Final: func(empty instant) instant { return h.deadline(empty, listcheck.Visible) },
	}
	rule, _ := limits.Judge(listcheck.Observation{From: from, To: o.to, Instances: got.state, Unhealthy: got.unhealthy && !ended}, &seen.Memory)
	return rule
}

// checkCurrent returns an error unless an observation shows exactly the provider's last request.
func (p *timeline) checkCurrent(o observation) error {
	if got := o.view[p.ip]; o.service < p.services && (got.unhealthy || !slices.Equal(got.state, p.current())) {
		return fmt.Errorf("%s %s %v of %q in %s (unhealthy: %v), want %v",
			o.observer, o.source, got.state, p.name, serviceName(o.service), got.unhealthy, p.current())
	}
	return nil
}

// summarize returns one line for each provider and rule, with the first example.
func summarize(violations []violation) (lines []string) {
	groups := map[string][]violation{}
	for _, v := range violations {
		title := fmt.Sprintf("%s: %q", v.rule, v.provider)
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
