// Package handover implements nactor bridge hand-over, which moves all clients from a running Nactor to a
// Nacos 2.x that a bridge fills, behind a load balancer.
//
// The bridge's copies last as long as Nactor keeps the instances, and would hide what their clients do in
// Java meanwhile. So the command copies the overrides (overrides.go), sends the clients away, and
// deregisters each instance in Nactor as soon as [copies.Release] ends its copy (handover.go).
package handover

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Options connect a hand-over to its operator and to the load balancer.
type Options struct {
	// Ready asks for a line of Input, which says that new connections go to Java. A read of Input may outlast [Run].
	Ready func()
	Input *bufio.Reader
	// Balancers are the load balancer's addresses. If that line does not come, they show the switch.
	Balancers []string

	// Log has the new lines of the naming-server.log of all Java nodes. It may be nil.
	Log <-chan string
	// Connect returns a client of another address, with the login of the local client.
	Connect func(ctx context.Context, address string) *admin.Client
	// Warn reports a failure that does not end the hand-over. It ignores nil.
	Warn func(error)
}

// Run moves the clients of local's cluster to the remote nodes. It returns the number of instances whose
// clients were not seen there, and which expire by themselves.
func Run(ctx context.Context, local *admin.Client, remote []*admin.Client, o Options) (left int, err error) {
	switches, err := local.SyncAPI(nacosclient.V1API).Switches(ctx)
	if err != nil {
		return 0, local.WithLoginHint(err)
	}
	for _, node := range remote {
		o.Warn(warmUpHTTP(ctx, node))
		o.Warn(node.WarmUp(ctx))
	}
	nodes, err := admin.DialNacosNodes(ctx, remote)
	if err != nil {
		return 0, err
	}
	defer nodes.Close()
	h := handover{
		Options: o,
		nactor:  nactorCluster{client: local, connect: o.Connect, balancers: o.Balancers},
		java:    javaCluster{nodes: nodes, api: remote[0].SyncAPI(nodes.Version)},
		expires: switches.HealthCheckEnabled,
	}
	left, err = h.run(ctx)
	if err != nil {
		return 0, err
	}
	// Some clients may have come back, so they are sent away again. A node that is stopping counts as up for a moment.
	retry, cancel := context.WithTimeout(ctx, naming.ConnectionGrace)
	defer cancel()
	return left, wake.Retry(retry, retryInterval, func() error { return h.nactor.SendAway(retry) })
}

// warmUpHTTP creates, updates and deletes a config. A new Java process can take longer for its first
// publication than an SDK waits, and again for its first update.
func warmUpHTTP(ctx context.Context, node *admin.Client) error {
	config := url.Values{"dataId": {"warm-up"}, "group": {"NACTOR"}, "content": {"warm"}}
	for _, method := range []string{http.MethodPost, http.MethodPost, http.MethodDelete} {
		if _, err := node.Send(ctx, method, "/v1/cs/configs", config); err != nil {
			return fmt.Errorf("warm up %s: %w", node.Address, err)
		}
	}
	return nil
}

// javaCluster implements [destination]. It writes to the first node.
type javaCluster struct {
	nodes *admin.NacosNodes
	api   *nacosclient.SyncAPI
}

func (j javaCluster) Registered(ctx context.Context) (nacosclient.Registered, error) {
	return j.nodes.Registered(ctx)
}

func (j javaCluster) Beat(ctx context.Context, key naming.Key, in *naming.Instance) (bool, error) {
	return j.api.Beat(ctx, key, in)
}

func (j javaCluster) WriteInstance(ctx context.Context, method string, key naming.Key, in *naming.Instance) error {
	return j.api.WriteInstance(ctx, method, key, in)
}
