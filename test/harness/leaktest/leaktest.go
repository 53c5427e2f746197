// Package leaktest fails tests that leave goroutines running.
package leaktest

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// unstoppable lists the goroutines of libraries that outlive their owner by seconds or more.
var unstoppable = []string{
	// These live as long as the process.
	"github.com/valyala/fasthttp.updateServerDate.func1",
	"nactor/test/harness/proctest.onOneThread",
	// These sleep for up to 10 s after their client or server is closed.
	"github.com/valyala/fasthttp.(*Client).mCleaner",
	"github.com/valyala/fasthttp.(*HostClient).connsCleaner",
	"github.com/valyala/fasthttp.(*workerPool).Start.func2",
	// The log throttle of its gossip sleeps for a minute.
	"github.com/asynkron/protoactor-go/actor.NewThrottle.func1.1",
}

// exitTimeout is how long other goroutines get to exit. goleak itself waits for half a second,
// which is too short for a busy machine.
const exitTimeout = 10 * time.Second

// Main is a TestMain body. It runs the tests and then the cleanups, and checks for leaks.
func Main(m *testing.M, cleanups ...func()) {
	code := m.Run()
	for _, cleanup := range cleanups {
		cleanup()
	}
	if code != 0 {
		os.Exit(code)
	}
	if err := awaitExit(); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

// Check fails a test if a goroutine that starts after this call outlives the test.
func Check(t testing.TB) {
	earlier := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		if err := awaitExit(earlier); err != nil {
			t.Error(err)
		}
	})
}

func awaitExit(ignored ...goleak.Option) error {
	for _, function := range unstoppable {
		ignored = append(ignored, goleak.IgnoreAnyFunction(function))
	}
	deadline := time.Now().Add(exitTimeout)
	for {
		last := time.Now().After(deadline)
		if err := goleak.Find(ignored...); err == nil || last {
			return err
		}
	}
}
