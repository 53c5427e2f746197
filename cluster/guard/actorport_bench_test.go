package guard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// BenchmarkRemote measures the guard's cost per 100-byte message between two actor systems:
// unguarded, guarded, and guarded with a key.
func BenchmarkActorPort(b *testing.B) {
	for _, c := range []struct {
		name    string
		key     Key
		guarded bool
	}{{"bare", Key{}, false}, {"guarded", Key{}, true}, {"key", keyA(), true}} {
		b.Run(c.name, func(b *testing.B) {
			from, to := start(c.key, c.guarded), start(c.key, c.guarded)
			defer from.stop()
			defer to.stop()
			message, target := wrapperspb.Bytes(make([]byte, 100)), actor.NewPID(to.addr, inbox)
			sender := actor.NewPID(from.addr, "node-a")
			var sent int64
			burst := func(n int64) {
				// At most 512 are in flight, as with senders that wait for acknowledgments.
				for range n {
					from.system.Root.RequestWithCustomSender(target, message, sender)
					for sent++; sent-to.got.Load() > 512; {
						time.Sleep(20 * time.Microsecond)
					}
				}
				for to.got.Load() < sent {
					time.Sleep(20 * time.Microsecond)
				}
			}
			burst(1000)
			b.ReportAllocs()
			b.ResetTimer()
			burst(int64(b.N))
		})
	}
}

// BenchmarkCheck measures validation only, per message of a typical batch.
func BenchmarkCheck(b *testing.B) {
	for _, types := range []int{1, 2} {
		b.Run(fmt.Sprintf("%d types", types), func(b *testing.B) {
			r, err := NewActorPort(Key{}, Policy{
				Self: "127.0.0.1:9000", Types: []string{bytesValue, stringValue},
				Target: func(id string) bool { return strings.HasPrefix(id, "inbox-") },
			})
			if err != nil {
				b.Fatal(err)
			}
			n := node{addr: "127.0.0.1:9000"}
			batch := n.validBatch(64)
			batch.TypeNames = append(batch.TypeNames, stringValue)
			for i, e := range batch.Envelopes {
				e.TypeId, e.Sender = int32(i%types), 1
			}
			b.ReportAllocs()
			b.ResetTimer()
			for range b.N / 64 {
				if reason, _ := r.checkBatch(batch, clientAddr); reason != "" {
					b.Fatal(reason)
				}
			}
		})
	}
}
