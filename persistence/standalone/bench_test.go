package standalone

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"nactor/internal/naming"
	"nactor/persistence/storetest"
)

// Durable commits of one record each, by callers that wait for the result.
func BenchmarkCommit(b *testing.B) {
	for _, callers := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("callers=%d", callers), func(b *testing.B) {
			s := open(b, b.TempDir())
			before := lastTx(b, s)
			var next atomic.Int64
			var wg sync.WaitGroup
			b.ResetTimer()
			for range callers {
				wg.Go(func() {
					for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
						if err := storetest.Commit(s, storetest.Instance(storetest.Key, int(i)%10000)); err != nil {
							b.Error(err)
						}
					}
				})
			}
			wg.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "commits/s")
			b.ReportMetric(float64(b.N)/float64(lastTx(b, s)-before), "commits/tx")
		})
	}
}

// Reading and verifying a store at startup.
func BenchmarkOpen(b *testing.B) {
	for _, records := range []int{1000, 100_000} {
		b.Run(fmt.Sprintf("records=%d", records), func(b *testing.B) {
			dir := b.TempDir()
			s := open(b, dir)
			for i := 0; i < records; i += 1000 {
				storetest.MustCommit(b, s, storetest.Batch(i, 1000)...)
			}
			closeStore(b, s)
			b.ResetTimer()
			for range b.N {
				closeStore(b, open(b, dir))
			}
		})
	}
}

// Reading one service with 10 instances from a store of 1000 services.
func BenchmarkSaved(b *testing.B) {
	s := open(b, b.TempDir())
	for i := range 1000 {
		key := storetest.Key
		key.Name = fmt.Sprint("s", i)
		var batch []naming.Record
		for j := range 10 {
			batch = append(batch, storetest.Instance(key, j))
		}
		storetest.MustCommit(b, s, batch...)
	}
	key := storetest.Key
	key.Name = "s500"
	b.ResetTimer()
	for range b.N {
		if saved, ok := s.Saved(key); !ok || len(saved.Instances) != 10 {
			b.Fatal(saved)
		}
	}
}
