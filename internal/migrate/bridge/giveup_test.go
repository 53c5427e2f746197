package bridge

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/bridge/nacos"
)

// While a server is away, what moves here is missing on the other side. So one that was lost is not waited for as long as one that may be slow to
// answer at first.
func TestLostServerIsGivenUpSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := func() *session {
			return &session{settings: Settings{To: "a,b"}, server: &nacos.Server{}, state: errConnecting, giveUp: time.Now().Add(connectTime)}
		}
		lost := begin()
		lost.turned(nil)
		time.Sleep(time.Hour)
		slow := begin()
		lost.turned(errors.New("it has ended"))
		if lost.hopeless() {
			t.Error("a server was given up before it could take another connection")
		}
		time.Sleep(time.Second)
		if !lost.hopeless() {
			t.Error("a server that was lost is still waited for after a second")
		}
		if slow.hopeless() {
			t.Error("a server that has not answered yet was given up after a second")
		}
	})
}
