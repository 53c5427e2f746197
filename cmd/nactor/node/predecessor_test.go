// Proto.Actor sets gRPC's global logger at each start, which races with other nodes in the process.

//go:build !race

package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"nactor/cluster/raftpeers"
	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// The simulator has no machine with several addresses, so loopback addresses stand for them.
func TestEmptyHomeTakesItsOldPlace(t *testing.T) {
	tier.CI(t)
	proctest.RequireLinux(t, "several loopback addresses")
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*proctest.Timeout)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	seed, shared := proctest.FreePort(t), proctest.FreePort(t)
	options := func(ip string, port int, choices ...string) Options {
		cfg, err := settings.Load(settings.Options{
			Home: t.TempDir(), Mode: "cluster", Storage: "embedded", Environ: []string{},
			Join: []string{fmt.Sprint("127.0.0.1:", seed)}, Expect: "5",
			Set: []string{"server.address=" + ip, fmt.Sprint("server.port=", port), "nacos.core.support.upgrade.from.1x=false"},
		})
		must(err)
		cfg.MinVoters = 6 // stopped nodes stay voters, as crashed ones do
		for _, choice := range choices {
			cfg.BindAddress = ""
			cfg.IPChoices = append(cfg.IPChoices, netip.MustParseAddr(choice))
		}
		return Options{Config: cfg, Logs: logging.Discard()}
	}
	nodes := make([]*Node, 5)
	stop := func(i int) {
		if nodes[i] != nil {
			must(nodes[i].Stop(ctx))
			nodes[i] = nil
		}
	}
	var starts errgroup.Group
	for i := range nodes {
		o := options(fmt.Sprint("127.0.0.", i+1), []int{seed, seed, seed, shared, shared}[i])
		starts.Go(func() (err error) {
			nodes[i], err = Start(ctx, o)
			return err
		})
		defer stop(i)
	}
	must(starts.Wait())
	expectVoters := func(what string, check func(voters []quorum.Server) bool) {
		t.Helper()
		proctest.Eventually(t, proctest.Timeout, what, func() error {
			if voters := nodes[0].raft.Peers(); !check(voters) {
				return fmt.Errorf("the voters are %v", voters)
			}
			return nil
		})
	}
	stop(3)
	stop(4)

	var err error
	nodes[4], err = Start(ctx, options("127.0.0.9", shared, "127.0.0.4", "127.0.0.5"))
	if !errors.Is(err, raftpeers.ErrAmbiguousAddress) {
		t.Fatalf("with two old places: got %v, want %v", err, raftpeers.ErrAmbiguousAddress)
	}
	expectVoters("a node that cannot choose has no vote", func(voters []quorum.Server) bool { return len(voters) == 5 })

	o := options("127.0.0.9", shared, "127.0.0.5")
	nodes[4], err = Start(ctx, o)
	must(err)
	successor := quorum.Server{ID: nodes[4].directory.ID, Addr: fmt.Sprint("127.0.0.5:", o.Config.RaftPort())}
	expectVoters("the new node has the address and the vote of the old one", func(voters []quorum.Server) bool {
		return len(voters) == 5 && slices.Contains(voters, successor)
	})
	if got := o.Config.KnownHosts().Routed.String(); got != "127.0.0.5" {
		t.Errorf("the address for the next start is %s, want 127.0.0.5", got)
	}
	if got := nodes[4].raft.PeersAtJoin(); len(got) != 6 {
		t.Errorf("it joined %v, want six voters: the leader may drop a predecessor before the node has seen it", got)
	}
}
