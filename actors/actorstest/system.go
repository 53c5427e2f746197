package actorstest

import (
	"log/slog"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// System returns an actor system that shuts down when the test ends.
func System(t testing.TB) *actor.ActorSystem {
	system := actor.NewActorSystemWithConfig(actor.Configure(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }),
		actor.WithDeadLetterThrottleInterval(time.Millisecond),
	))
	t.Cleanup(func() {
		system.Shutdown()
		time.Sleep(2 * time.Millisecond) // let Proto.Actor's dead-letter throttle expire
	})
	return system
}
