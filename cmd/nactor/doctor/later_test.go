package doctor

import (
	"fmt"
	"strings"
	"testing"

	"nactor/internal/mixed"
	"nactor/internal/nacosclient/admin"
)

func TestBesideALaterNacos(t *testing.T) {
	const address = "10.0.0.3:8848"
	const stopNacos = "stop Nacos at " + address
	later := admin.Member{Address: address}
	later.ExtendInfo.Problem = mixed.LaterNacosProblem(address, "2.3.2")
	for _, tt := range []struct {
		waiting        int
		checks, advice string
	}{
		{0, "version database sign-in", stopNacos},
		{1, "version members database sign-in", stopNacos},
		{2, "version members members database sign-in", mixed.LaterNacosAdvice},
	} {
		all := healthy(3)
		all[0].metrics["nactor_database_up"] = 0
		all[0].DefaultPassword = "true"
		all[2].release = ""
		all[2].version = "2.3.2"
		for i := range 2 {
			if i < tt.waiting {
				all[i].notReady = "waiting; " + later.ExtendInfo.Problem
			} else {
				all[i].nodes = []admin.Member{later}
			}
		}
		got := runChecks(all)
		var checks []string
		for _, f := range got {
			if f.Level != OK {
				checks = append(checks, f.Check)
			}
		}
		if strings.Join(checks, " ") != tt.checks || got[0].Level != Wrong || !strings.Contains(got[0].Advice, tt.advice) {
			t.Errorf("%d waiting: got %v, want %s, and the advice %q", tt.waiting, got, tt.checks, tt.advice)
		}
		if others := fmt.Sprint(got[1:]); strings.Contains(others, address) {
			t.Errorf("%d waiting: other findings name the Nacos: %s", tt.waiting, others)
		}
	}
}
