package service

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"nactor/internal/naming"
)

// Differences tells, a sentence each, how the state that an operator has repaired differs from what the one
// that serves converts to.
func (s *Service) Differences() []string {
	if s.repaired == nil {
		return nil
	}
	one, two := facts(s.View().As(s.repaired.structure)), facts(s.repaired.View())
	if s.repaired.structure == naming.V1 {
		one, two = two, one
	}
	if one == nil || two == nil {
		one, two = whole(one), whole(two)
	}
	var out []string
	for _, subject := range keys(one, two) {
		a, in1 := one[subject]
		b, in2 := two[subject]
		switch {
		case !in1:
			out = append(out, subject+" is missing in v1")
		case !in2:
			out = append(out, subject+" is missing in v2")
		default:
			for _, field := range keys(a, b) {
				if a[field] != b[field] {
					out = append(out, fmt.Sprintf("%s, %s: v1 has %s, v2 has %s", subject, field, orNothing(a[field]), orNothing(b[field])))
				}
			}
		}
	}
	return out
}

// facts are what a view says, by subject and field; nil: there is no service.
func facts(v *naming.View) map[string]map[string]string {
	if v == nil {
		return nil
	}
	all := map[string]map[string]string{}
	if m := v.Meta; m != nil {
		all["metadata"] = metadata(m.Metadata, map[string]string{
			"protect threshold": number(m.ProtectThreshold),
			"selector":          m.Selector.Type + " " + m.Selector.Expression,
		})
		for _, c := range m.Clusters {
			all["cluster "+c.Name] = metadata(c.Metadata, map[string]string{"health checker": c.Checker.Type})
		}
	}
	for _, in := range v.Instances {
		kind, fields := "ephemeral", map[string]string{"weight": number(in.Weight), "enabled": strconv.FormatBool(in.Enabled)}
		if !in.Ephemeral { // else it follows from the heartbeats
			kind, fields["healthy"] = "persistent", strconv.FormatBool(in.Healthy)
		}
		all[fmt.Sprintf("instance %s:%d:%s (%s)", in.IP, in.Port, in.Cluster, kind)] = metadata(in.Metadata, fields)
	}
	return all
}

func metadata(m naming.Metadata, into map[string]string) map[string]string {
	for _, p := range m {
		into["metadata "+p.Key] = strconv.Quote(p.Value)
	}
	return into
}

// whole leaves nothing of some facts but that there is a service.
func whole(facts map[string]map[string]string) map[string]map[string]string {
	if facts == nil {
		return nil
	}
	return map[string]map[string]string{"service": nil}
}

// keys returns the keys of both, sorted.
func keys[T any](a, b map[string]T) []string {
	return slices.Compact(slices.Sorted(func(yield func(string) bool) {
		for _, m := range []map[string]T{a, b} {
			for k := range maps.Keys(m) {
				if !yield(k) {
					return
				}
			}
		}
	}))
}

func number(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

func orNothing(s string) string {
	if s == "" {
		return "nothing"
	}
	return s
}
