package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/distrotest"
	"nactor/test/randtest"
)

// starter is a node of ours that has just started and has no store yet.
type starter struct {
	*Observer
	made atomic.Bool
}

func startAt(t testing.TB, self string, members []string) *starter {
	t.Helper()
	s := &starter{}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	s.Observer = &Observer{Config: Config{
		Self: self, Client: &distro.Client{HTTP: client}, HTTP: client, HasStore: s.made.Load,
		Others: func() []string {
			return slices.DeleteFunc(slices.Clone(members), func(a string) bool { return a == self })
		},
	}}
	ln, err := net.Listen("tcp", self)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/nacos"+StorePath {
			http.NotFound(w, r)
			return
		}
		json.NewEncoder(w).Encode(map[string]any{"data": map[string]any{"store": s.StoreState()}})
	})}
	var wg sync.WaitGroup
	wg.Go(func() { server.Serve(ln) })
	t.Cleanup(func() { server.Close(); wg.Wait() })
	return s
}

// Two nodes of ours take the place of Java nodes at the same moment. One makes the store.
func TestOneOfTwoMakesTheStore(t *testing.T) {
	rng := randtest.New(t)
	for round := range 20 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			members := distrotest.Addresses(t, 3)
			var java []*distrotest.Node
			for _, a := range members {
				java = append(java, distrotest.Start(t, a, members, distrotest.Options{}))
			}
			var made atomic.Int32
			var wg sync.WaitGroup
			for _, i := range rng.Perm(3)[:2] {
				offset := time.Duration(rng.Int64N(int64(4 * time.Millisecond)))
				wg.Go(func() {
					time.Sleep(offset) // the moment is what is tried
					java[i].Stop()
					s := startAt(t, members[i], members)
					for begin := time.Now(); made.Load() == 0; {
						if s.First(context.Background()) {
							s.made.Store(true)
							made.Add(1)
						}
						if time.Since(begin) > time.Minute {
							t.Error("nobody makes a store")
							return
						}
					}
					for range 3 {
						if !s.made.Load() && s.First(context.Background()) {
							t.Error("two make a store")
						}
					}
				})
			}
			wg.Wait()
			if n := made.Load(); n != 1 {
				t.Errorf("%d nodes made a store", n)
			}
		})
	}
}

func TestFree(t *testing.T) {
	java := Seat{Address: "b", Kind: Java}
	for name, tt := range map[string]struct {
		seats []Seat
		want  bool
	}{
		"nobody is listed":              {nil, false},
		"only nodes of ours":            {[]Seat{{Kind: Ours, store: None}}, false},
		"Java nodes":                    {[]Seat{java, java}, true},
		"a new node beside one of Java": {[]Seat{java, {Address: "a", Kind: Ours, store: None}}, true},
		"one with a better claim":       {[]Seat{java, {Address: "a", Kind: Ours, store: Claimed}}, false},
		"one that has to give way":      {[]Seat{java, {Address: "z", Kind: Ours, store: Claimed}}, true},
		"one that has a store":          {[]Seat{java, {Address: "z", Kind: Ours, store: Made}}, false},
		"one that may come back":        {[]Seat{java, {Kind: Refused}}, false},
		"one that may be there":         {[]Seat{java, {Kind: Silent}}, false},
	} {
		if got := free("m", tt.seats); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
