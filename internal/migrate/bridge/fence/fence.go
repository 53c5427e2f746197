// Package fence implements nactor bridge fence, which stops the durable writes of a Nacos 2.x before a
// takeover copies them for the last time.
//
// Nacos enforces its switches only below /v1/ns, and a pod has no firewall. But every API commits
// persistent instances and overrides through raft. So each node is told that its raft group consists of an
// address that nobody has. It then commits nothing until it restarts, and fails those requests, which
// also closes their connections. Its data stays as it is.
//
// Followers learn of a commit late, so only the last leader is sure to have applied all writes. [Prepare]
// therefore makes the node that the bridge reads the leader.
package fence

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/wake"
)

// The raft groups of Nacos.
const (
	Overrides = "naming_instance_metadata"
	Instances = "naming_persistent_service_v2"
)

const (
	nobody       = "127.0.0.1:1"
	leadTimeout  = 20 * time.Second
	pollInterval = 200 * time.Millisecond
)

// ErrUnsupported means that the server lacks the raft command, as Nacos does before 2.1.
var ErrUnsupported = errors.New("the server cannot be fenced")

// Prepare makes the first node that responds the leader of both groups. It disturbs writes only for a moment.
// The nodes connect to each other for that, so it must precede the move of their names.
func Prepare(ctx context.Context, nodes []*admin.Client) error {
	ctx, cancel := context.WithTimeout(ctx, leadTimeout)
	defer cancel()
	return wake.Retry(ctx, pollInterval, func() error {
		r, err := findReader(ctx, nodes)
		if err != nil {
			return err
		}
		for _, group := range []string{Overrides, Instances} {
			if !r.leads(group) { // the next attempt sees the outcome
				err = errors.Join(err, r.notLeader(group), command(ctx, r.client, group, "transferLeader", r.raftAddress()))
			}
		}
		return err
	})
}

// Close fences some groups on all nodes that respond, and fails unless those are a majority. It is idempotent.
// warn gets the reason why the bridge may miss the last writes all the same.
func Close(ctx context.Context, nodes []*admin.Client, groups []string, warn func(error)) error {
	r, err := findReader(ctx, nodes)
	if err != nil {
		return err
	}
	errs := make([]error, len(nodes))
	var requests sync.WaitGroup
	for i, node := range nodes { // at once, or the others would elect a leader, whose members replace these
		requests.Go(func() {
			for _, group := range groups {
				errs[i] = errors.Join(errs[i], command(ctx, node, group, "resetPeers", nobody))
			}
		})
	}
	requests.Wait()
	failed := slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if 2*len(failed) >= len(nodes) {
		return errors.Join(failed...)
	}
	for _, group := range groups {
		if !r.leads(group) {
			warn(fmt.Errorf("be sure to copy the writes of the last second: %w", r.notLeader(group)))
		}
	}
	return nil
}

// reader is the node that the bridge reads, with its own view of itself.
type reader struct {
	client *admin.Client
	admin.Member
}

func findReader(ctx context.Context, nodes []*admin.Client) (r reader, err error) {
	for _, r.client = range nodes {
		r.Member, err = r.client.Self(ctx)
		if err == nil {
			break
		}
	}
	return r, err
}

func (r reader) raftAddress() string {
	host, _, _ := net.SplitHostPort(r.Address)
	return net.JoinHostPort(host, r.ExtendInfo.RaftPort)
}

// leads reports whether the node is the last leader that it knows. A group that it does not list has no writes.
func (r reader) leads(group string) bool {
	state, listed := r.ExtendInfo.RaftMetaData.MetaDataMap[group]
	return !listed || state.Leader == r.raftAddress()
}

func (r reader) notLeader(group string) error {
	return fmt.Errorf("%s does not lead the raft group %s", r.Address, group)
}

// command executes a raft command on a node. Nacos reports a failure only in the body.
func command(ctx context.Context, node *admin.Client, group, name, value string) error {
	var result struct {
		Code    int
		Message string
	}
	body, err := node.Post(ctx, "/v1/core/ops/raft", map[string]string{"groupId": group, "command": name, "value": value})
	if err == nil {
		err = json.Unmarshal(body, &result)
	}
	switch {
	case err != nil:
	case result.Code == http.StatusOK:
		return nil
	case strings.HasPrefix(strings.ToLower(result.Message), "not support"):
		err = ErrUnsupported
	default:
		err = errors.New(result.Message)
	}
	return fmt.Errorf("%s of %s at %s: %w", name, group, node.Address, node.WithLoginHint(err))
}
