package javatest

import (
	"errors"
	"flag"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

var (
	hold = flag.Duration("hold", 0, "keep the cluster for this time, or until Ctrl-C")
	size = flag.Int("nodes", 3, "nodes of the cluster")
)

// TestCluster starts a cluster and checks that it replicates: an instance registered on the first
// node is listed by the last.
func TestCluster(t *testing.T) {
	nodes := Start(t, slices.Repeat([]string{Nacos1}, *size)...)
	first, last := nodes[0], nodes[len(nodes)-1]
	if err := proctest.OK(proctest.Send(first.Addr, "", http.MethodPost, "/nacos/v1/ns/instance?serviceName=demo&ip=10.0.0.1&port=80", "")); err != nil {
		t.Fatal(err)
	}
	proctest.Eventually(t, 30*time.Second, "the last node lists the instance", func() error {
		a, err := proctest.Send(last.Addr, "", http.MethodGet, "/nacos/v1/ns/instance/list?serviceName=demo", "")
		if err == nil && !strings.Contains(a.Body, "10.0.0.1") {
			err = errors.New(a.String())
		}
		return err
	})
	if *hold == 0 {
		return
	}
	for _, n := range nodes {
		t.Logf("%s  home %s", n.Addr, n.Home)
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	select {
	case <-interrupted:
	case <-time.After(*hold):
	}
}
