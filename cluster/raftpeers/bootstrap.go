package raftpeers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

// settleTime is how long a node runs before it takes part in a bootstrap by --bootstrap-expect. If
// it is the wiped seed of a cluster, the other members find it within that time.
const settleTime = 3 * time.Second

// promisesFile holds the sets of initial voters that this node has announced. It is deleted once
// the store has had a leader.
const promisesFile = settings.PromisesFile

func (rp *Manager) promisesPath() string { return filepath.Join(rp.cfg.DataDir, promisesFile) }

// loadPromises reads the promises of earlier runs. Those made under another node id are void.
func (rp *Manager) loadPromises() error {
	data, err := os.ReadFile(rp.promisesPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(data, &rp.promised)
	}
	if err != nil {
		return fmt.Errorf("read the initial voters from %s: %w; this node has stored nothing yet, so move %s away and start it again",
			rp.promisesPath(), err, rp.cfg.DataDir)
	}
	rp.promised = slices.DeleteFunc(rp.promised, func(set []voters.Voter) bool {
		return !slices.ContainsFunc(set, func(v voters.Voter) bool { return v.ID == rp.dir.ID })
	})
	return nil
}

func (rp *Manager) promise(set []voters.Voter) error {
	promised := append(slices.Clone(rp.promised), set)
	data, err := json.Marshal(promised)
	if err == nil {
		err = files.WriteAtomic(rp.promisesPath(), data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save the initial voters: %w", err)
	}
	rp.promised = promised
	return nil
}

func (rp *Manager) forgetPromises() {
	_ = os.Remove(rp.promisesPath()) // a node with a store ignores the file
}

// Intent returns what this node gossips about its bootstrap, or "" once its store has had a leader.
// It must not be called concurrently with Run.
func (rp *Manager) Intent() string {
	intent := voters.Intent{Expect: rp.expect()}
	switch {
	case rp.raft.EverHadLeader():
		return ""
	case rp.raft.HasState():
		intent.Set, intent.Done = voters.Digest(rp.voters()), true
	case len(rp.promised) > 0:
		intent.Set = voters.Digest(rp.promised[len(rp.promised)-1])
	}
	return intent.String()
}

func (rp *Manager) expect() int {
	if rp.cfg.Expect == 0 && rp.dir.List.DefinesCluster() {
		return voters.FromList
	}
	return rp.cfg.Expect
}

// maybeBootstrap takes the next step toward a store, and records what this node is waiting for.
func (rp *Manager) maybeBootstrap(ctx context.Context) {
	step := rp.nextStep(ctx)
	var err error
	switch {
	case step.Promise != nil:
		if err = rp.promise(step.Promise); err == nil {
			rp.cfg.Wake.Send() // the others may have announced it already
		}
	case step.Bootstrap != nil:
		servers := make([]quorum.Server, len(step.Bootstrap))
		for i, v := range step.Bootstrap {
			servers[i] = quorum.Server(v)
		}
		err = rp.raft.Bootstrap(servers)
	}
	if err != nil {
		rp.cfg.Logs.Main.Warn("cannot bootstrap the raft cluster", "err", err)
		step.Waiting = "cannot bootstrap the raft cluster: " + err.Error()
	}
	rp.waiting.Store(&step.Waiting)
}

func (rp *Manager) nextStep(ctx context.Context) voters.Step {
	switch {
	case rp.cfg.FirstAmongJava(ctx): // later Nactor nodes join it
		self := rp.dir.Gossip().Self()
		return voters.Step{Bootstrap: []voters.Voter{{ID: self.ID, Addr: self.RaftAddr()}}, Waiting: voters.WaitingToBeAdded}
	case !rp.mayBootstrap():
		return voters.Step{Waiting: "waiting for a cluster to add this node, whose data was archived; " +
			"to start a new, empty cluster, remove --replace-node"}
	case len(rp.dir.Java.Addresses()) > 0:
		return voters.Step{Waiting: waitingAmongJava(rp.dir.Missing())}
	}
	ms := rp.dir.Members() // one snapshot, so that a seed that was reached is among the nodes
	start := voters.Start{
		Self: rp.dir.ID, Expect: rp.expect(), List: rp.dir.List.Addresses(),
		Settled: time.Since(rp.started) >= settleTime, Promised: rp.promised,
	}
	start.Seeds, start.Unreached = rp.dir.List.Unreached(ms)
	return rp.clusterStateOf(ms).Next(start)
}

// waitingAmongJava says why a node has no store although a Java node is up.
func waitingAmongJava(missing []string) string {
	if len(missing) > 0 {
		return voters.WaitingFor(missing)
	}
	return voters.WaitingToBeAdded
}
