package rollout

import (
	"log/slog"
	"strings"
	"testing"

	"nactor/internal/events/eventstest"
	"nactor/internal/events/sentence"
)

func TestEventsNameOnlyWhoActed(t *testing.T) {
	record := func(state State, reason *Reason) (r Record) {
		r.State, r.Reason, r.User = state, reason, "ann"
		return r
	}
	running, byBob := record(Running, nil), byOperator("paused", Account{Name: "bob"}, "")
	for name, c := range map[string]struct {
		old, next Record
		user      string
	}{
		"started":             {record(Starting, nil), running, "ann"},
		"paused by a person":  {running, record(Paused, byBob), "bob"},
		"resumed by a person": {record(Paused, byBob), running, "ann"},
		"resumed by itself":   {record(Paused, because(NodeSilent, "")), running, ""},
		"rolled back":         {running, record(RolledBack, because(CanariesDisconnected, "")), ""},
	} {
		s := &Service{cfg: Config{Events: eventstest.Recorder(t), Logger: slog.New(slog.DiscardHandler)}}
		s.announce(c.old, c.next)
		if got := eventstest.Recorded(t, s.cfg.Events); len(got) != 1 || got[0].User != c.user {
			t.Errorf("%s: got %+v, want the user %q", name, got, c.user)
		}
	}
}

func TestAuthorWithdrawsProposal(t *testing.T) {
	for user, want := range map[string]string{"ann": "was withdrawn: withdrawn by ann", "bob": "was rejected: rejected by bob"} {
		var old Record
		old.State, old.Proposer = Proposed, "ann"
		next := old
		if err := next.apply(Reject, Account{Name: user}, ""); err != nil {
			t.Fatal(err)
		}
		s := &Service{cfg: Config{Events: eventstest.Recorder(t), Logger: slog.New(slog.DiscardHandler)}}
		s.announce(old, next)
		if got := sentence.Of(eventstest.Recorded(t, s.cfg.Events)[0]); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
