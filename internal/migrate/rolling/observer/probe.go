package observer

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/internal/sys/errno"
)

// StorePath is where a Nactor node reports its [mixed.StoreState].
const StorePath = "/v1/core/cluster/store"

// probeAll probes the addresses in parallel. It records whether there are Java nodes: a slow one may
// respond to the probes of the bootstrap, but not to those of Run.
func (o *Observer) probeAll(ctx context.Context, addresses []string) []mixed.Peer {
	ctx, cancel := context.WithTimeout(ctx, mixed.ProbeTimeout)
	defer cancel()
	peers := make([]mixed.Peer, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() { peers[i] = o.probe(ctx, address) })
	}
	wg.Wait()
	found := slices.ContainsFunc(peers, func(p mixed.Peer) bool { return p.Kind == mixed.Java })
	if found || mixed.AllGone(peers) {
		o.foundJava.Store(found)
	}
	return peers
}

func (o *Observer) probe(ctx context.Context, address string) mixed.Peer {
	peer := mixed.Peer{Address: address}
	store, err := FetchStoreState(ctx, o.HTTP, address)
	switch {
	case errno.Is(err, syscall.ECONNREFUSED):
		peer.Kind = mixed.Down
		return peer
	case err != nil:
		return peer
	case store != "":
		peer.Kind, peer.Store = mixed.Nactor, store
		return peer
	}
	switch isNactor, err := o.Client.Node(address).IsNactor(ctx); {
	case err != nil:
		return peer
	case isNactor:
		peer.Kind, peer.Store = mixed.Nactor, mixed.StoreCreated // assume that it has a store
		return peer
	}
	return o.probeJava(ctx, address)
}

// probeJava probes a server that is not Nactor. It counts as a Java node only once it is known to run
// the 1.x logic.
func (o *Observer) probeJava(ctx context.Context, address string) mixed.Peer {
	unknown := mixed.Peer{Address: address}
	members, listErr := o.Client.Node(address).Nodes(ctx)
	if errno.Is(listErr, syscall.ECONNREFUSED) {
		return mixed.Peer{Address: address, Kind: mixed.Down}
	}
	peer := mixed.Peer{Address: address, Kind: mixed.Java, LastSeen: time.Now()}
	addMembers(&peer, members)

	// A node that has just started has not recorded its own version, and a report in its name
	// overwrites that with ours. Nacos 3 has no such member list.
	version := peer.Version
	if version == "" || version == distro.Version {
		catalog := o.Client.Catalog(address)
		defer catalog.Close()
		state, _ := catalog.State(ctx)
		version = state.Version
	}
	switch later, err := o.isLaterNacos(ctx, address, version); {
	case later:
		return mixed.Peer{Address: address, Kind: mixed.Down, LaterNacos: version}
	case err != nil, listErr != nil && !nacosclient.Denied(listErr):
		return unknown
	}
	if peer.Version == "" || strings.HasPrefix(version, "1.") { // a 2.0 node keeps ours, as it runs the 1.x logic
		peer.Version = version
	}
	peer.UpSince = peer.LastSeen
	peer.Filled = o.isFilled(ctx, address)
	return peer
}

var errUnknownVersion = errors.New("the node has not reported its version")

// isLaterNacos reports whether a Java node of a version, which may be empty, cannot lead.
func (o *Observer) isLaterNacos(ctx context.Context, address, version string) (bool, error) {
	if o.Lead().Decided() {
		// A 2.0 node of this cluster can switch while it starts alone. Nactor's reports switch it back.
		return naming.ParseNacosVersion(version).AtLeast(2, 1), nil
	}
	if version == "" {
		return false, errUnknownVersion
	}
	return o.Client.Node(address).Runs2X(ctx, version)
}

// addMembers records what a Java node's member list says.
func addMembers(peer *mixed.Peer, members []distro.Member) {
	peer.Ring = distro.RingOf(members)
	for _, m := range members {
		peer.Members = append(peer.Members, m.Address)
		if m.ExtendInfo.Version == "" {
			peer.UnknownVersions = append(peer.UnknownVersions, m.Address)
		}
		if m.Address != peer.Address {
			continue
		}
		peer.Version = m.ExtendInfo.Version
		if raft := m.ExtendInfo.Raft; raft != nil {
			peer.RaftGroups = map[string]mixed.RaftGroup{}
			for name, group := range raft.Groups {
				peer.RaftGroups[name] = mixed.RaftGroup(group)
			}
		}
	}
}

// isFilled reports whether a Java node has its data. One that nactor upgrade return adds to others rejects
// queries until then, and lists persistent services as empty. The first gets the lead only with its data.
func (o *Observer) isFilled(ctx context.Context, address string) bool {
	known := slices.ContainsFunc(o.Peers(), func(p mixed.Peer) bool { return p.Address == address && p.Filled })
	if known || o.Lead().Nactor() {
		return true
	}
	s, err := o.Client.Node(address).Switches(ctx)
	return err == nil && !o.Client.RejectsQueries(s)
}

// FetchStoreState returns a Nactor node's store state, or "" if the node is no Nactor node, or cannot tell.
func FetchStoreState(ctx context.Context, client *http.Client, address string) (mixed.StoreState, error) {
	body, err := nacosclient.New(address, nacosclient.Options{HTTP: client, ContextPath: settings.ContextPath}).Get(ctx, StorePath, nil)
	if _, unreachable := errors.AsType[*nacosclient.TransportError](err); unreachable {
		return "", err
	}
	var resp struct {
		Data struct{ Store mixed.StoreState }
	}
	if err != nil || json.Unmarshal(body, &resp) != nil {
		return "", nil
	}
	return resp.Data.Store, nil
}
