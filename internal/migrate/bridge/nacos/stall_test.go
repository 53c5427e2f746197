package nacos_test

import (
	"context"
	"testing"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/test/harness/nacostest"
	"nactor/test/harness/tier"
)

// A server may stall for seconds, in a GC pause for example. The registrations must survive that.
func TestServerStall(t *testing.T) {
	tier.CI(t) // stalls in real time
	t.Parallel()
	remote := nacostest.Start(t, "2.5.1")
	s, err := nacos.New(nacos.Options{URL: remote.Addr})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Handshake(t.Context()); err != nil {
		t.Fatal(err)
	}
	changes := make(chan error, 10)
	ctx, cancel := context.WithCancel(t.Context())
	p := s.NewPublisher(ctx, false, func(err error) { changes <- err })
	defer p.Wait()
	defer cancel()
	if err := <-changes; err != nil {
		t.Fatal(err)
	}
	remote.AskToReconnect() // reconnecting would leave a gap
	remote.Stall(8500 * time.Millisecond)
	select {
	case err := <-changes:
		t.Errorf("the connection was closed: %v", err)
	default:
	}
}
