package http

import (
	"strings"
	"testing"

	"nactor/internal/naming"
)

// A list that another node has cut is an error, or says so. Nacos's API omits a silent node, as Nacos does.
func TestIncompleteListsOfSubscribers(t *testing.T) {
	r := handlerRig(t)
	for coverage, status := range map[naming.Coverage]int{naming.Complete: 200, naming.NodeSilent: 200, naming.Truncated: 503} {
		r.coverage = coverage
		for _, path := range []string{"/v1/ns/service/subscribers", "/v2/ns/client/service/subscriber/list"} {
			if a := r.send(get, path+"?serviceName=away&groupName=far", ""); a.code != status {
				t.Errorf("%s with coverage %d: %v, want %d", path, coverage, a, status)
			}
		}
		for _, path := range []string{"/v1/console/clients", "/v1/console/client"} {
			a := r.send(get, path+"?ip=10.0.0.7", "")
			if a.code != 200 || strings.Contains(a.body, `"incomplete":true`) != (coverage != naming.Complete) {
				t.Errorf("%s with coverage %d: %v", path, coverage, a)
			}
		}
	}
}
