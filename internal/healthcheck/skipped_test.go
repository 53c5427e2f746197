package healthcheck

import (
	"fmt"
	"testing"

	"nactor/internal/naming"
)

func TestSkipReason(t *testing.T) {
	v := &naming.View{Key: naming.Key{Group: "G", Name: "s"}}
	v.Meta = &naming.ServiceMeta{Clusters: []naming.ClusterMeta{{Name: "manual", Checker: naming.HealthChecker{Type: "NONE"}}}}
	on, online := naming.Switches{HealthCheckEnabled: true}, naming.Instance{Enabled: true}
	output := func(err error) string { return outcome{err: fmt.Errorf("dial: %w", err)}.String() }
	for _, tc := range []struct {
		switches     naming.Switches
		instance     naming.Instance
		output, want string
	}{
		{on, online, "", ""},
		{on, online, "http:503", ""},
		{on, online, output(errLoopback), "server-host"},
		{on, online, output(errForbidden), "forbidden-address"},
		{on, naming.Instance{}, "", ""},
		{on, naming.Instance{Enabled: true, Cluster: "manual"}, "", "type-none"},
		{naming.Switches{}, online, "http:503", "switched-off"},
		{naming.Switches{HealthCheckWhiteList: []string{"G@@s"}}, online, "", ""},
	} {
		if got := SkipReason(&tc.switches, v, &tc.instance, tc.output); got != tc.want {
			t.Errorf("%+v after %q: got %q, want %q", tc.instance, tc.output, got, tc.want)
		}
	}
}
