package nacos_test

import (
	"context"
	"testing"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/nacos/nacostest"
)

// A server may stand still for seconds, to collect its garbage for example. What is registered there stays.
func TestServerStandsStill(t *testing.T) {
	t.Parallel()
	there := nacostest.Start(t, "2.5.1")
	s, err := nacos.New(nacos.Options{URL: there.Addr})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Begin(t.Context()); err != nil {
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
	there.AskToReconnect() // which would leave a gap
	there.StandStill(8500 * time.Millisecond)
	select {
	case err := <-changes:
		t.Errorf("the connection was given up: %v", err)
	default:
	}
}
