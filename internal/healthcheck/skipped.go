package healthcheck

import (
	"strings"

	"nactor/internal/naming"
)

// SkipReason returns why a persistent instance of v is not checked, or "" if it is. output is that of
// its latest check from [Prober.Failures]: only the owner knows what an address resolves to.
func SkipReason(switches *naming.Switches, v *naming.View, in *naming.Instance, output string) string {
	switch {
	case specOf(v.Meta, in.Cluster).kind == kindNone:
		return "type-none"
	case !enabled(switches, v.Key):
		return "switched-off"
	case strings.Contains(output, notThisHost):
		return "server-host"
	case strings.Contains(output, errForbidden.Error()):
		return "forbidden-address"
	}
	return ""
}
