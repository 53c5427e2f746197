package faults

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"nactor/test/proctest"
)

// A node that loses only the raft port becomes unready and hands its services over.
func TestCutRaftPort(t *testing.T) {
	long(t)
	network := newNamespaces(t)
	c := newCluster(t, network, 3)
	c.start()
	c.awaitMembers()
	victim, _ := c.leader()
	for _, direction := range []string{"iifname", "oifname"} {
		network.nft(t, "add", "rule", "bridge", "faults", "cut", direction, device(victim.id), "tcp", "dport", strconv.Itoa(httpPort-1000), "drop")
	}
	for _, q := range [][2]string{{"GET", "/v1/console/health/readiness"}, {"POST", "/v1/auth/login?username=a&password=b"}} {
		proctest.Eventually(t, proctest.Timeout, q[1]+" reports why it fails", func() error {
			if got := fmt.Sprint(victim.api.Do(q[0], q[1], nil, time.Second, nil)); !strings.HasPrefix(got, "status 503") || !strings.Contains(got, "no contact with the raft leader") {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
	other := c.except(victim)[0]
	for service := range 24 { // the victim owned a third of them
		in := c.history.NewInstance(service, true)
		proctest.Eventually(t, proctest.Timeout, "a persistent registration", func() error { return other.api.Register(in) })
	}
	network.heal(t)
	victim.awaitReady()
}
