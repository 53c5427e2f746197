package events

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/sys/ipaddr"
)

// Filter selects events. Empty fields select all.
type Filter struct {
	Since, Until time.Time // inclusive, exclusive
	Resource               // with both Service and DataID, either matches
	IP           string    // of an instance, a caller, a node, or a client that a delivery or an overload names
	PartOfIP     bool      // IP may be any part of such an address
	User         string
	Parts        Parts
	Kinds        []Kind  // or families
	Reader       *Reader // nil for an administrator
}

// Parts selects events by parts of their names.
type Parts struct {
	Group, Service, DataID, User string // with both Service and DataID, either matches
}

// Reader is someone who is no administrator.
type Reader struct{ Permissions []auth.Permission }

// ParseKinds parses a comma-separated list of kinds and families.
func ParseKinds(list string) (out []Kind, err error) {
	for name := range strings.FieldsFuncSeq(list, func(c rune) bool { return c == ',' || c == ' ' }) {
		k := Kind(name)
		if !slices.ContainsFunc(Kinds(), func(known Kind) bool { return known == k || known.Family() == k }) {
			return nil, errdefs.Invalid("unknown kind of event %.64q: use one of %v, or the part before its dot", name, Kinds())
		}
		out = append(out, k)
	}
	return out, nil
}

// matcher is a prepared [Filter].
type matcher struct {
	Filter
	accounts *auth.Accounts // with one user, reader; nil for an administrator
	needles  [][]byte       // a line that matches has one of these, if there are any
}

const reader = "reader"

func newMatcher(f Filter) *matcher {
	m := &matcher{Filter: f}
	m.IP = ipaddr.Canonical(f.IP)
	if f.Reader != nil {
		t := auth.Tables{Users: []auth.User{{Name: reader}}, Roles: []auth.Role{{Name: reader, User: reader}}}
		for _, p := range f.Reader.Permissions {
			t.Permissions = append(t.Permissions, auth.Permission{Role: reader, Resource: p.Resource, Action: p.Action})
		}
		m.accounts = auth.NewAccounts(t)
	}
	p := f.Parts
	rarestFirst := [][]string{{m.IP}, {f.Service, f.DataID}, {p.Service, p.DataID}, {f.User}, {p.User}, {f.Group}, {p.Group}, {f.Namespace}}
	for _, alternatives := range rarestFirst {
		for _, s := range alternatives {
			if s != "" {
				quoted, _ := json.Marshal(s) // cannot fail
				m.needles = append(m.needles, quoted[1:len(quoted)-1])
			}
		}
		if len(m.needles) > 0 {
			break
		}
	}
	return m
}

func (m *matcher) matches(e *Event) bool {
	inRange := !e.Time.Before(m.Since) && (m.Until.IsZero() || e.Time.Before(m.Until))
	if !inRange || !m.matchesKind(e.Kind) || !m.mayRead(e.Kind, e.Resource) {
		return false
	}
	if e.Kind == Omitted { // any instance and user may be among them
		return e.Resource == Resource{} || m.matchesResource(e.Resource)
	}
	byUser := (m.User == "" || e.User == m.User) && strings.Contains(e.User, m.Parts.User)
	return m.matchesResource(e.Resource) && byUser && (m.IP == "" || e.mentions(m.matchesIP))
}

func (m *matcher) matchesKind(k Kind) bool {
	if k == AdminRequest {
		return slices.Contains(m.Kinds, k)
	}
	return len(m.Kinds) == 0 || slices.Contains(m.Kinds, k) || slices.Contains(m.Kinds, k.Family())
}

func (m *matcher) matchesResource(r Resource) bool {
	equal := func(a, b string) bool { return a == b }
	return (m.Namespace == "" || r.Namespace == m.Namespace) &&
		r.named(m.Group, m.Service, m.DataID, equal) && r.named(m.Parts.Group, m.Parts.Service, m.Parts.DataID, strings.Contains)
}

func (r Resource) named(group, service, dataID string, match func(name, wanted string) bool) bool {
	named := service != "" && match(r.Service, service) || dataID != "" && match(r.DataID, dataID)
	return (service+dataID == "" || named) && (group == "" || match(r.Group, group))
}

func (m *matcher) mayRead(k Kind, r Resource) bool {
	switch class := kinds[k].class; {
	case m.accounts == nil:
		return true
	case class == rejected:
		return false
	case r == Resource{}:
		return class == nodes || class == gaps
	}
	return m.accounts.Allows(reader, auth.Read, r.Target())
}

func (m *matcher) matchesIP(ip string) bool {
	if m.PartOfIP {
		return strings.Contains(ip, m.IP)
	}
	return ip == m.IP
}

// mentions reports whether the event names an IP address that matches.
func (e *Event) mentions(matches func(ip string) bool) bool {
	isAt := func(address string) bool {
		host, _, _ := ipaddr.SplitHostPort(address)
		return matches(cmp.Or(host, address))
	}
	fromIP := e.Source.IsValid() && matches(e.Source.String()) ||
		slices.ContainsFunc(e.Heaviest, func(s Share) bool { return matches(s.Addr.String()) })
	return matches(e.IP) || fromIP || isAt(e.Member) || isAt(e.Slowest) || slices.ContainsFunc(e.Undelivered, isAt)
}

// searches reports whether a class can have matches.
func (m *matcher) searches(c class) bool {
	for k, info := range kinds {
		stored := info.class == c || info.class == instances && c == changes
		if stored && m.matchesKind(k) {
			return true
		}
	}
	return false
}

// mayOccur reports whether a line, or a whole segment, can have a match.
func (m *matcher) mayOccur(c class, text []byte) bool {
	return len(m.needles) == 0 || c == gaps || slices.ContainsFunc(m.needles, func(n []byte) bool { return bytes.Contains(text, n) })
}

// decode returns the event in a line if it matches. It rules out most others without decoding them.
func (m *matcher) decode(line []byte) (e Event, ok bool) {
	k := Kind(field(line, `kind":"`))
	if !m.matchesKind(k) {
		return e, false
	}
	if m.accounts != nil && bytes.IndexByte(line, '\\') < 0 {
		r := Resource{
			Namespace: string(field(line, `namespace":"`)), Group: string(field(line, `group":"`)),
			Service: string(field(line, `service":"`)), DataID: string(field(line, `dataId":"`)),
		}
		if !m.mayRead(k, r) {
			return e, false
		}
	}
	e.Details = &Details{}
	if json.Unmarshal(line, &e) != nil {
		return e, false
	}
	if m.accounts != nil {
		e.Heaviest = nil // before the match, which would reveal them
	}
	return e, m.matches(&e)
}
