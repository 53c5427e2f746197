package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"nactor/internal/naming/switchover"
)

func TestUpgradeFindings(t *testing.T) {
	for _, tt := range []struct {
		name     string
		progress switchover.Progress // as only the second node reports it
		warning  string
	}{
		{"under way", switchover.Progress{Cause: switchover.OldNodes}, ""},
		{"rejecting", switchover.Progress{Cause: switchover.OldNodes, Reason: "c is old", RejectedClients: 1}, "1.x mode: c is old"},
		{"blocked", switchover.Progress{Cause: switchover.HiddenInstances, Blocked: true}, "accept-loss"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			all := healthy(3)
			all[2].version = "1.4.8"
			all[2].release = ""
			members := []switchover.MemberExplanation{{Address: all[2].address, Java: true}}
			all[0].upgrade = &switchover.Explanation{State: switchover.Initial(), Members: members, Progress: &switchover.Progress{}}
			all[1].upgrade = &switchover.Explanation{State: switchover.Initial(), Members: members, Progress: &tt.progress}
			found := runChecks(all)
			if text := fmt.Sprint(found); !strings.Contains(text, "1.x mode") || strings.Contains(text, "2.x clients can reach") {
				t.Errorf("got %s, want the mode, and no promise to 2.x clients", text)
			}
			found = slices.DeleteFunc(found, func(f Finding) bool { return f.Level == OK })
			switch {
			case tt.warning == "" && len(found) == 0:
			case tt.warning == "":
				t.Errorf("got %v, want no warning", found)
			case len(found) != 1 || found[0].Level != Note || !strings.Contains(fmt.Sprint(found), tt.warning):
				t.Errorf("got %v, want one warning with %q", found, tt.warning)
			}
		})
	}
}
