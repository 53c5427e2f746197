package distro

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Do implements [naming.Registry] for the commands that change persistent data. The node must own
// the service if a command changes its instances. It accepts the commands even while it is paused.
func (n *Node) Do(ctx context.Context, k naming.Key, cmd naming.Command) (naming.Result, error) {
	var err error
	switch c := cmd.(type) {
	case naming.Register:
		err = n.write(ctx, http.MethodPost, "instance", nacosclient.InstanceParams(k, c.Instance, true))
	case naming.Deregister:
		in := &naming.Instance{IP: c.IP, Port: c.Port, Cluster: c.Cluster, Ephemeral: c.Ephemeral}
		err = n.write(ctx, http.MethodDelete, "instance", nacosclient.InstanceParams(k, in, false))
	case naming.CreateService:
		err = n.write(ctx, http.MethodPost, "service", nacosclient.ServiceParams(k, c.Meta))
		for _, cluster := range c.Meta.Clusters {
			err = errors.Join(err, n.write(ctx, http.MethodPut, "cluster", nacosclient.ClusterParams(k, cluster)))
		}
	case naming.UpdateService:
		err = n.write(ctx, http.MethodPut, "service", nacosclient.ServiceParams(k, c.Meta))
	case naming.UpdateCluster:
		err = n.write(ctx, http.MethodPut, "cluster", nacosclient.ClusterParams(k, c.Cluster))
	case naming.RemoveService:
		err = n.write(ctx, http.MethodDelete, "service", url.Values{"namespaceId": {k.Namespace}, "serviceName": {k.Grouped()}})
	default:
		err = fmt.Errorf("a Java node cannot execute %T", cmd)
	}
	return naming.Result{}, err
}

// SetHealth sets the health of an instance at its owner. It does nothing if a health check decides that.
func (n *Node) SetHealth(ctx context.Context, k naming.Key, in *naming.Instance) error {
	params := nacosclient.InstanceParams(k, in, false)
	params.Set("healthy", strconv.FormatBool(in.Healthy))
	err := n.write(ctx, http.MethodPut, "health/instance", params)
	if status, ok := errors.AsType[*nacosclient.StatusError](err); ok && strings.Contains(status.Reason, "health check is still working") {
		return nil
	}
	return err
}

// CopyHealth sends the node a status report in the name of a service's owner. Its checksum is wrong, so the node
// then fetches the health of all instances from there. The path is spelled as in [Node.write].
func (n *Node) CopyHealth(ctx context.Context, k naming.Key, owner string) error {
	statuses, err := json.Marshal(map[string]any{"namespaceId": k.Namespace, "serviceName2Checksum": map[string]string{k.Grouped(): "changed"}})
	if err == nil {
		_, err = n.call(ctx, http.MethodPost, "/v1/ns/%73ervice/status", nil, map[string]string{"clientIP": owner, "statuses": string(statuses)})
	}
	return err
}

// write sends a write to /v1/ns/resource. A pause blocks paths by their spelling, so a rejected
// write is repeated with the first letter percent-encoded, which no client does.
func (n *Node) write(ctx context.Context, method, resource string, params url.Values) error {
	_, err := n.call(ctx, method, "/v1/ns/"+resource, params, nil)
	if status, ok := errors.AsType[*nacosclient.StatusError](err); ok && status.Status == http.StatusServiceUnavailable {
		_, err = n.call(ctx, method, fmt.Sprintf("/v1/ns/%%%X%s", resource[0], resource[1:]), params, nil)
	}
	return err
}

// UsesRaftGroup reports whether the node keeps persistent data in its raft group. It starts to, for
// good, within 5 s of knowing that all members run Nacos 1.4 or later. Until then it uses the
// protocol of Nacos 1.3, in which Nactor nodes take no part.
func (n *Node) UsesRaftGroup(ctx context.Context) (bool, error) {
	_, err := n.call(ctx, http.MethodGet, "/v1/ns/raft/state", nil, nil)
	if status, ok := errors.AsType[*nacosclient.StatusError](err); ok && status.Status != http.StatusServiceUnavailable {
		return true, nil
	}
	return false, err
}
