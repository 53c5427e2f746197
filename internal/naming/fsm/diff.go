package fsm

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"nactor/internal/naming"
)

// Differences describes how the non-serving data model, after an operator's repair, differs from
// the serving one. It returns one sentence per difference.
func (s *Service) Differences() []string {
	if s.repaired == nil {
		return nil
	}
	v1, v2 := flatten(s.View().As(s.repaired.model)), flatten(s.repaired.View())
	if s.repaired.model == naming.V1 {
		v1, v2 = v2, v1
	}
	if v1 == nil || v2 == nil {
		v1, v2 = existenceOnly(v1), existenceOnly(v2)
	}
	var out []string
	for _, subject := range unionKeys(v1, v2) {
		a, in1 := v1[subject]
		b, in2 := v2[subject]
		switch {
		case !in1:
			out = append(out, subject+" is missing in v1")
		case !in2:
			out = append(out, subject+" is missing in v2")
		default:
			for _, field := range unionKeys(a, b) {
				if a[field] != b[field] {
					out = append(out, fmt.Sprintf("%s, %s: v1 has %s, v2 has %s", subject, field, orNothing(a[field]), orNothing(b[field])))
				}
			}
		}
	}
	return out
}

// flatten returns the contents of a view by subject and field, or nil for a nil view.
func flatten(v *naming.View) map[string]map[string]string {
	if v == nil {
		return nil
	}
	all := map[string]map[string]string{}
	if m := v.Meta; m != nil {
		all["metadata"] = addMetadata(m.Metadata, map[string]string{
			"protect threshold": formatFloat(m.ProtectThreshold),
			"selector":          m.Selector.Type + " " + m.Selector.Expression,
		})
		for _, c := range m.Clusters {
			all["cluster "+c.Name] = addMetadata(c.Metadata, map[string]string{"health checker": c.Checker.Type})
		}
	}
	for _, in := range v.Instances {
		kind, fields := "ephemeral", map[string]string{"weight": formatFloat(in.Weight), "enabled": strconv.FormatBool(in.Enabled)}
		if !in.Ephemeral { // ephemeral health is derived from heartbeats
			kind, fields["healthy"] = "persistent", strconv.FormatBool(in.Healthy)
		}
		all[fmt.Sprintf("instance %s:%d:%s (%s)", in.IP, in.Port, in.Cluster, kind)] = addMetadata(in.Metadata, fields)
	}
	return all
}

func addMetadata(m naming.Metadata, into map[string]string) map[string]string {
	for key, value := range m.All() {
		into["metadata "+key] = strconv.Quote(value)
	}
	return into
}

// existenceOnly reduces a flattened view to whether the service exists.
func existenceOnly(fields map[string]map[string]string) map[string]map[string]string {
	if fields == nil {
		return nil
	}
	return map[string]map[string]string{"service": nil}
}

// unionKeys returns the sorted keys of both maps.
func unionKeys[T any](a, b map[string]T) []string {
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

func formatFloat(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

func orNothing(s string) string {
	if s == "" {
		return "nothing"
	}
	return s
}
