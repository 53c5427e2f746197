package service

import (
	"fmt"
	"testing"

	"nactor/internal/naming"
)

// The first page of actors sorts each shard that has changed, so a sort must not cost more than a scan.
func TestSortBuildsEachIdentityOnce(t *testing.T) {
	const services = 300
	sh := shard{entries: map[naming.Key]*entry{}}
	for i := range services {
		key := naming.Key{Namespace: fmt.Sprint("namespace-", i), Group: naming.DefaultGroup, Name: "providers:com.example.Orders"}
		sh.entries[key] = &entry{key: key}
	}
	if n := testing.AllocsPerRun(3, func() { sh.sorted = nil; sh.byIdentity() }); n > 2*services {
		t.Errorf("sorting %d services takes %v allocations", services, n)
	}
}
