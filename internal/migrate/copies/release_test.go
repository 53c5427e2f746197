package copies

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/copies/copiestest"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

var (
	shop      = copiestest.Shop
	online    = copiestest.Online
	connected = copiestest.Connected
	direct    = copiestest.Direct
	local     = copiestest.Local
)

func copiesOf(all map[naming.Key][]*naming.Instance, ended func(*naming.Instance)) *Held {
	c := &Held{Instances: maps.Clone(all)}
	c.Keep = func(key naming.Key, left []*naming.Instance) {
		for _, in := range c.Instances[key] {
			if !slices.Contains(left, in) {
				ended(in)
			}
		}
	}
	return c
}

func TestEndOfCopies(t *testing.T) {
	cart := naming.Key{Namespace: "public", Group: "G", Name: "cart"}
	type registration struct {
		port   int // in shop
		client string
	}
	const timeout = 31
	for name, tt := range map[string]struct {
		shop, cart     []*naming.Instance
		uncopied       []*naming.Instance     // in shop
		registers      map[int]registration   // by second
		vanishes       map[string]int         // the second in which a client loses its connection
		deregisters    map[int]Deregistration // by second
		want           map[int]int            // the second in which the last copy of each port ends
		wantUnreturned int
	}{
		"the wait goes on while clients come back": {
			shop:      []*naming.Instance{online(1), online(2), online(3), online(4), online(5)},
			registers: map[int]registration{2: {1, "a"}, 28: {2, "b"}, 36: {3, "c"}, 44: {4, "d"}},
			want:      map[int]int{1: 3, 2: 29, 3: 37, 4: 45, 5: 55}, wantUnreturned: 1,
		},
		"a batch comes back smaller": {
			shop:      []*naming.Instance{connected(1, "1_10.0.0.1_1"), connected(2, "1_10.0.0.1_1")},
			registers: map[int]registration{2: {1, "2_10.0.0.1_2"}},
			want:      map[int]int{1: 7, 2: 7},
		},
		"a client loses its first connection": {
			shop:      []*naming.Instance{local(1)},
			registers: map[int]registration{2: {1, "2_127.0.0.1_2"}, 13: {1, "3_127.0.0.1_3"}},
			vanishes:  map[string]int{"2_127.0.0.1_2": 4},
			want:      map[int]int{1: 18},
		},
		"a new connection deregisters": {
			shop:        []*naming.Instance{direct(1, "10.0.0.1"), direct(2, "10.0.0.2"), direct(3, "::1")},
			cart:        []*naming.Instance{direct(4, "10.0.0.1")},
			deregisters: map[int]Deregistration{2: {Client: "2_10.0.0.1_2", Service: shop}, 4: {Client: "2_0:0:0:0:0:0:0:1_2", Service: shop}},
			want:        map[int]int{1: 2, 2: timeout, 3: 4, 4: timeout}, wantUnreturned: 2,
		},
		"clients of one host, of which the others have to be back": {
			shop:      []*naming.Instance{local(1), local(2)},
			registers: map[int]registration{6: {2, "2_127.0.0.1_4"}},
			// A replica logs it again.
			deregisters: map[int]Deregistration{2: {Client: "2_127.0.0.1_3", Service: shop}, 3: {Client: "2_127.0.0.1_3", Service: shop}},
			want:        map[int]int{1: 6, 2: 11},
		},
		"behind a proxy, the request may be anybody's": {
			shop:        []*naming.Instance{connected(1, "1_10.0.0.1_1")},
			deregisters: map[int]Deregistration{2: {Client: "2_10.9.9.9_2", Service: shop}, 3: {Client: "2_10.0.0.1_2", Service: shop}},
			want:        map[int]int{1: timeout}, wantUnreturned: 1,
		},
		"a provider's host is the proxy of another": {
			shop:        []*naming.Instance{direct(1, "10.0.0.1"), connected(2, "1_10.0.0.1_2")},
			deregisters: map[int]Deregistration{2: {Client: "2_10.0.0.1_3", Service: shop}},
			want:        map[int]int{1: timeout, 2: timeout}, wantUnreturned: 2,
		},
		"a client that is back deregisters only its own": {
			shop:        []*naming.Instance{local(1), local(2)},
			registers:   map[int]registration{2: {1, "2_127.0.0.1_3"}},
			deregisters: map[int]Deregistration{5: {Client: "2_127.0.0.1_3", Service: shop}},
			want:        map[int]int{1: 5, 2: timeout}, wantUnreturned: 1,
		},
		"clients without copies deregister": {
			shop: []*naming.Instance{local(1)}, uncopied: []*naming.Instance{local(2)},
			registers:   map[int]registration{2: {3, "2_127.0.0.1_3"}},
			deregisters: map[int]Deregistration{4: {Client: "2_127.0.0.1_3", Service: shop}, 5: {Client: "2_127.0.0.1_4", Service: shop}},
			want:        map[int]int{1: timeout}, wantUnreturned: 1,
		},
		"a 1.x client registers one of its services anew": {
			shop: []*naming.Instance{online(1)}, cart: []*naming.Instance{online(1)},
			deregisters: map[int]Deregistration{2: {Client: "127.0.0.1:1#true", Line: 1}},
			registers:   map[int]registration{3: {1, "127.0.0.1:1#true"}},
			want:        map[int]int{1: timeout}, wantUnreturned: 1,
		},
		"a 1.x client deregisters before its first heartbeat": {
			shop: []*naming.Instance{online(1), online(2)}, cart: []*naming.Instance{online(2)},
			deregisters: map[int]Deregistration{
				2: {Client: "127.0.0.1:1#true", Line: 1}, 3: {Client: "127.0.0.1:2#true", Line: 2}, 5: {Client: "127.0.0.1:2#true", Line: 3},
			},
			want: map[int]int{1: 2, 2: 5},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				now := func() int { return int(time.Since(began).Seconds()) }
				endedAt := map[int]int{}
				all := map[naming.Key][]*naming.Instance{shop: tt.shop}
				if tt.cart != nil {
					all[cart] = tt.cart
				}
				saved := maps.Clone(all)
				saved[shop] = slices.Concat(tt.shop, tt.uncopied)
				h := Release{Saved: saved, Copies: copiesOf(all, func(in *naming.Instance) { endedAt[in.Port] = now() })}
				h.Registered = func(context.Context) (nacosclient.Registered, error) {
					back := map[naming.Addr][]string{}
					for at, r := range tt.registers {
						if end, vanishes := tt.vanishes[r.client]; vanishes && end <= now() {
							continue
						}
						if at <= now() {
							back[online(r.port).Addr()] = []string{r.client}
						}
					}
					return nacosclient.Registered{shop: back}, nil
				}
				h.Deregistrations = func() (all []Deregistration) {
					for at, d := range tt.deregisters {
						if at <= now() {
							all = append(all, d)
						}
					}
					return all
				}
				if unseen := h.Run(copiestest.WithPorts(t.Context(), func(string) error { return nil })); !maps.Equal(endedAt, tt.want) || len(unseen) != tt.wantUnreturned {
					t.Errorf("the copies ended at %v, and %v are reported; want %v, and %d", endedAt, unseen, tt.want, tt.wantUnreturned)
				}
			})
		})
	}
}
