package sim

import (
	"io"
	"log"
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/test/harness/tier"
)

func TestMain(m *testing.M) {
	// The first response starts the goroutine that keeps the Date header current. It never ends, so
	// no world may own it.
	_ = new(fasthttp.ResponseHeader).String()
	log.SetOutput(io.Discard) // net/http reports each idle connection that a stopping node closes
	debug.SetGCPercent(400)   // a world is small, and makes much garbage
	if !tier.IsFull {
		runtime.GOMAXPROCS(1) // a third less CPU time; the full run has more interleavings
	}
	os.Exit(m.Run())
}
