package mcp

import (
	"fmt"
	"testing"

	"nactor/internal/configs"
)

// A listing finds a new server also after more changes to other configs than the service remembers.
func TestListingCatchesUp(t *testing.T) {
	r := newRig(t)
	publish := func(group, dataID, content string) {
		if err := r.Configs.Publish(t.Context(), &configs.Publish{Name: r.config(group, dataID), Content: content}); err != nil {
			t.Fatal(err)
		}
	}
	for i, others := range []int{0, 1, 1100} {
		publish(VersionsGroup, fmt.Sprint(i, versionsSuffix), fmt.Sprintf(`{"name":"s%d","versionDetails":[{"version":"1"}]}`, i))
		for j := range others {
			publish("other", fmt.Sprint("c", j), fmt.Sprint(i))
		}
		if n := countListed(t, r.Session, "*"); n != i+1 {
			t.Errorf("after %d other changes, %d servers are listed, want %d", others, n, i+1)
		}
	}
}
