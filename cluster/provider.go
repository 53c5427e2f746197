package cluster

import (
	pacluster "github.com/asynkron/protoactor-go/cluster"
)

// provider is the ClusterProvider. It announces only this node to Proto.Actor, which would
// permanently block any member that disappears: a node could never rejoin after a network
// partition. [Membership] tracks the other nodes and what they own.
type provider struct{ up chan struct{} }

// StartMember announces this node. Proto.Actor is up by the time it calls this.
func (p *provider) StartMember(c *pacluster.Cluster) error {
	host, port, err := c.ActorSystem.GetHostPort()
	if err != nil {
		return err
	}
	c.MemberList.UpdateClusterTopology(pacluster.Members{{
		Id: c.ActorSystem.ID, Host: host, Port: int32(port), Kinds: c.GetClusterKinds(),
	}})
	close(p.up)
	return nil
}

// StartClient is never called: a node is always a member.
func (p *provider) StartClient(*pacluster.Cluster) error { return nil }

// Shutdown does nothing: there is nobody to notify.
func (p *provider) Shutdown(bool) error { return nil }
