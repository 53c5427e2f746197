package cli

import (
	"testing"

	"nactor/internal/finding"
)

func TestNameServer(t *testing.T) {
	for advice, want := range map[string]string{
		"run nactor members remove [::1]:2, and wait": "run nactor members remove [::1]:2 --server s:1, and wait",
		"nactor login and nactor user password nacos": "nactor login --server s:1 and nactor user password nacos --server s:1",
		"nactor login --server other:1":               "nactor login --server other:1",
		"nactor user create nacos --admin":            "nactor user create nacos --admin",
	} {
		if got := NameServer([]finding.Finding{{Advice: advice}}, "s:1")[0].Advice; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
