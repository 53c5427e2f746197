package actors_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"nactor/actors"
	"nactor/actors/actorstest"
	"nactor/internal/naming"
)

func named(i int) naming.Key { return naming.Key{Namespace: "n", Group: "g", Name: fmt.Sprint("s", i)} }

// A realistic load: as many callers as a server has connections, spread over services.
func BenchmarkBeat(b *testing.B) {
	n := actorstest.Start(b, actors.Config{}, nil)
	keys := make([]naming.Key, 1000)
	for i := range keys {
		keys[i] = named(i)
		if _, err := n.Do(b.Context(), keys[i], naming.Register{Instance: instance(0, true)}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	b.SetParallelism(32)
	var begin atomic.Int64
	b.RunParallel(func(pb *testing.PB) {
		addr := instance(0, true).Addr()
		for i := int(begin.Add(97)); pb.Next(); i++ {
			if res, err := n.Do(b.Context(), keys[i%len(keys)], naming.Beat{Addr: addr}); err != nil || !res.Known {
				b.Errorf("%+v %v", res, err)
			}
		}
	})
}

// Each registration changes the instance, and so is a message to an active grain.
func BenchmarkChangeInstance(b *testing.B) {
	n, key := actorstest.Start(b, actors.Config{}, nil), named(0)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		in := instance(0, true)
		in.Weight = float64(1 + i%2)
		if _, err := n.Do(b.Context(), key, naming.Register{Instance: in}); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkRegisterNewServices(b *testing.B) {
	n := actorstest.Start(b, actors.Config{}, nil)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if _, err := n.Do(b.Context(), named(i), naming.Register{Instance: instance(0, true)}); err != nil {
			b.Fatal(err)
		}
	}
}
