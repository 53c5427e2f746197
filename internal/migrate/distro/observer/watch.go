package observer

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
)

// Kind is what is at a listed address.
type Kind uint8

// The kinds.
const (
	Silent  Kind = iota // nobody answers in time, or not as a node would: somebody may be there
	Refused             // nobody is there
	Java                // a Java node
	Ours                // a node of ours
)

// Seat is a listed address, and who was found there.
type Seat struct {
	Address string
	Kind    Kind
	Seen    time.Time // when a Java node last answered there; zero: not since this node started
	came    time.Time // since when a Java node answers there

	// Of a Java node, as it says itself:
	Version string // "": it does not tell this node
	Members []distro.Member

	store StoreState // of a node of ours
}

// StorePath is where a node of ours tells its part in the store. Those before the first release have no such path.
const StorePath = "/v1/core/cluster/store"

// StoreState is how far a node is with the store.
type StoreState string

// The states.
const (
	None    StoreState = "none"
	Claimed StoreState = "claimed" // it is about to make one
	Made    StoreState = "made"    // it takes part in one
)

// lookTime bounds the look at an address.
const lookTime = 2 * time.Second

// look finds out who is at some addresses.
func (o *Observer) look(ctx context.Context, addresses []string) []Seat {
	ctx, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	seats := make([]Seat, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() { seats[i] = o.lookAt(ctx, address) })
	}
	wg.Wait()
	return seats
}

func (o *Observer) lookAt(ctx context.Context, address string) Seat {
	s := Seat{Address: address}
	store, err := o.storeAt(ctx, address)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		s.Kind = Refused
		return s
	case err != nil:
		return s
	case store != "":
		s.Kind, s.store = Ours, store
		return s
	}
	switch ours, err := o.Client.Node(address).IsNactor(ctx); {
	case err != nil:
		return s
	case ours:
		s.Kind, s.store = Ours, Made // it may have one
		return s
	}
	members, err := o.Client.Node(address).Nodes(ctx)
	var refusal *nacosclient.Refusal
	switch {
	case err == nil, errors.As(err, &refusal) && refusal.Status == http.StatusForbidden:
		s.Kind, s.Members = Java, members
		s.Seen = time.Now()
		s.came = s.Seen
	case errors.Is(err, syscall.ECONNREFUSED):
		s.Kind = Refused
	}
	for _, m := range members {
		if m.Address == address {
			s.Version = m.Extend.Version
		}
	}
	return s
}

// storeAt returns what a node of ours says of its store, "" when it does not know the question.
func (o *Observer) storeAt(ctx context.Context, address string) (StoreState, error) {
	body, err := nacosclient.New(address, nacosclient.Options{HTTP: o.HTTP}).Get(ctx, StorePath, nil)
	if _, unreachable := errors.AsType[*nacosclient.NoAnswer](err); unreachable {
		return "", err
	}
	var answer struct{ Data struct{ Store StoreState } }
	if err != nil || json.Unmarshal(body, &answer) != nil {
		return "", nil
	}
	return answer.Data.Store, nil
}

func (k Kind) String() string {
	return [...]string{"nobody that answers", "nobody", "a Java node", "a node of this cluster"}[k]
}
