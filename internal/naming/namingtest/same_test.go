package namingtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// sameInstance compares the fields that readers see.
func sameInstance(a, b *naming.Instance) bool {
	return a.Addr() == b.Addr() && a.Ephemeral == b.Ephemeral && a.Weight == b.Weight &&
		a.Enabled == b.Enabled && a.Healthy == b.Healthy && a.Metadata.Equal(b.Metadata) && a.Client.Same(b.Client)
}

// sameView compares two views completely, including the registrations under overrides.
func sameView(a, b *naming.View) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Key == b.Key && a.Meta.Same(b.Meta) && slices.EqualFunc(a.Instances, b.Instances, (*naming.Instance).Same) &&
		maps.EqualFunc(a.Overrides, b.Overrides, (*naming.Override).Same)
}

func describe(v *naming.View) string {
	if v == nil {
		return "no service"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "service in %v", v.DataModel)
	if v.Meta != nil {
		fmt.Fprintf(&b, " %+v", *v.Meta)
	}
	for _, in := range v.Instances {
		fmt.Fprintf(&b, "\n  %+v", *in)
		if in.Registered != nil {
			fmt.Fprintf(&b, "\n    over %+v", *in.Registered)
		}
	}
	for addr, o := range v.Overrides {
		fmt.Fprintf(&b, "\n  override %+v: %+v", addr, *o)
	}
	return b.String()
}
