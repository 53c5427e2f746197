package audit

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"nactor/internal/events"
)

// Denial aggregates the rejected requests of one user, address and reason.
type Denial struct {
	User   string // "" if not logged in
	From   netip.Addr
	What   string // the latest request
	Reason string
	Count  int
	Last   time.Time
}

const (
	maxDenials = 100
	denialTTL  = 10 * time.Minute
)

// Deny logs a rejected request. Repetitions are logged at most once a minute.
func (l *Log) Deny(user string, from netip.Addr, what string, reason error) {
	d := Denial{clip(user, maxField), from, clip(what, maxField), clip(reason.Error(), maxField), 1, l.now()}
	l.keepDenial(d)
	if l.failures.admit(failure{d.User, from, d.What, d.Reason}, d.Last) {
		attrs := []any{"user", d.User, "from", from, "what", d.What, "reason", d.Reason}
		var missing interface{ Grant() string }
		if errors.As(reason, &missing) {
			attrs = append(attrs, "needs", clip(missing.Grant(), maxField))
		}
		l.failures.logger.Warn("refused", attrs...)
		l.events.Record(events.Event{
			Kind: events.RequestDenied, Origin: events.Origin{Cause: events.Request, User: d.User, Source: from},
			Details: &events.Details{Request: d.What, Reason: d.Reason},
		})
	}
}

func (l *Log) keepDenial(d Denial) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.denials = slices.DeleteFunc(l.denials, func(o Denial) bool { return d.Last.Sub(o.Last) >= denialTTL })
	i := slices.IndexFunc(l.denials, func(o Denial) bool { return o.From == d.From && o.User == d.User && o.Reason == d.Reason })
	if i >= 0 {
		d.Count += l.denials[i].Count
	} else if len(l.denials) == maxDenials {
		i = oldestOfBusiest(l.denials)
	}
	if i >= 0 {
		l.denials = slices.Delete(l.denials, i, i+1)
	}
	l.denials = append(l.denials, d)
}

// oldestOfBusiest returns the index of the oldest denial of the client that has the most, so that
// one client cannot displace the others.
func oldestOfBusiest(list []Denial) int {
	counts, most := map[netip.Addr]int{}, 0
	for _, d := range list {
		counts[clientOf(d.From)]++
		most = max(most, counts[clientOf(d.From)])
	}
	return slices.IndexFunc(list, func(d Denial) bool { return counts[clientOf(d.From)] == most })
}

// Denials returns up to 100 denials of the last ten minutes, newest first.
func (l *Log) Denials() (out []Denial) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range slices.Backward(l.denials) {
		if l.now().Sub(d.Last) < denialTTL {
			out = append(out, d)
		}
	}
	return out
}
