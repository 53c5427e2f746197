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

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/errno"
)

// Kind classifies what a probe found at a member's address.
type Kind uint8

// Probe results.
const (
	Unresponsive Kind = iota // timeout or unexpected response; a node may be running
	Down                     // connection refused; no node is running
	Java                     // a Java node
	Nactor                   // a Nactor node
)

// Peer is the result of probing a member's address.
type Peer struct {
	Address  string
	Kind     Kind
	LastSeen time.Time // last response of a Java node; zero if none since startup
	upSince  time.Time // when the Java node began responding
	starting bool      // unresponsive since it was down
	filled   bool      // see [Observer.isFilled]

	// As reported by a Java node:
	Version         string               // empty if not reported
	Members         []string             // its member list; empty if it rejects this node
	Ring            []string             // the members among which it divides the services, sorted
	UnknownVersions []string             // the members whose version it does not know
	RaftGroups      map[string]RaftGroup // by name

	store StoreState // Nactor nodes only
}

// RaftGroup is a raft group of the Java nodes. Its addresses have the raft port.
type RaftGroup struct {
	Leader  string
	Members []string
	Term    int64
}

// StorePath is where a Nactor node reports its [StoreState]. Builds from before the first release
// lack this endpoint.
const StorePath = "/v1/core/cluster/store"

// StoreState says whether a node has a store.
type StoreState string

// Store states.
const (
	StoreNone    StoreState = "none"
	StoreClaimed StoreState = "claimed" // about to bootstrap one
	StoreCreated StoreState = "made"    // member of one
)

// probeTimeout limits one round of probes.
const probeTimeout = 2 * time.Second

// probeAll probes the addresses in parallel. It records whether there are Java nodes: a slow one may
// respond to the probes of the bootstrap, but not to those of Run.
func (o *Observer) probeAll(ctx context.Context, addresses []string) []Peer {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	peers := make([]Peer, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() { peers[i] = o.probe(ctx, address) })
	}
	wg.Wait()
	found := slices.ContainsFunc(peers, func(p Peer) bool { return p.Kind == Java })
	if found || allGone(peers) {
		o.foundJava.Store(found)
	}
	return peers
}

func (o *Observer) probe(ctx context.Context, address string) Peer {
	peer := Peer{Address: address}
	store, err := FetchStoreState(ctx, o.HTTP, address)
	switch {
	case errno.Is(err, syscall.ECONNREFUSED):
		peer.Kind = Down
		return peer
	case err != nil:
		return peer
	case store != "":
		peer.Kind, peer.store = Nactor, store
		return peer
	}
	switch isNactor, err := o.Client.Node(address).IsNactor(ctx); {
	case err != nil:
		return peer
	case isNactor:
		peer.Kind, peer.store = Nactor, StoreCreated // assume that it has a store
		return peer
	}
	members, err := o.Client.Node(address).Nodes(ctx)
	var statusErr *nacosclient.StatusError
	switch {
	case err == nil, errors.As(err, &statusErr) && statusErr.Status == http.StatusForbidden:
		peer.Kind = Java
		peer.LastSeen = time.Now()
		peer.upSince, peer.filled = peer.LastSeen, o.isFilled(ctx, address)
	case errno.Is(err, syscall.ECONNREFUSED):
		peer.Kind = Down
	}
	addMembers(&peer, members)
	// A node that has just started has not recorded its own version, and a report in its name
	// overwrites that with ours. A 2.0 node keeps ours, because it then runs the 1.x logic.
	if peer.Kind == Java && (peer.Version == "" || peer.Version == distro.Version) {
		catalog := o.Client.Catalog(address)
		defer catalog.Close()
		state, _ := catalog.State(ctx)
		if peer.Version == "" || strings.HasPrefix(state.Version, "1.") {
			peer.Version = state.Version
		}
	}
	return peer
}

// addMembers records what a Java node's member list says.
func addMembers(peer *Peer, members []distro.Member) {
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
			peer.RaftGroups = map[string]RaftGroup{}
			for name, group := range raft.Groups {
				peer.RaftGroups[name] = RaftGroup(group)
			}
		}
	}
}

// isFilled reports whether a Java node has its data. One that nactor upgrade return adds to others rejects
// queries until then, and lists persistent services as empty. The first gets the lead only with its data.
func (o *Observer) isFilled(ctx context.Context, address string) bool {
	known := slices.ContainsFunc(o.Peers(), func(p Peer) bool { return p.Address == address && p.filled })
	if lead := o.Lead(); known || lead.Decided() && !lead.Java {
		return true
	}
	s, err := o.Client.Node(address).Switches(ctx)
	return err == nil && !o.Client.RejectsQueries(s)
}

// FetchStoreState returns a Nactor node's store state, or "" if the node lacks that endpoint.
func FetchStoreState(ctx context.Context, client *http.Client, address string) (StoreState, error) {
	body, err := nacosclient.New(address, nacosclient.Options{HTTP: client}).Get(ctx, StorePath, nil)
	if _, unreachable := errors.AsType[*nacosclient.TransportError](err); unreachable {
		return "", err
	}
	var resp struct{ Data struct{ Store StoreState } }
	if err != nil || json.Unmarshal(body, &resp) != nil {
		return "", nil
	}
	return resp.Data.Store, nil
}

func (k Kind) String() string {
	return [...]string{"no response", "no node", "a Java node", "a Nactor node"}[k]
}
