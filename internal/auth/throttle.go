package auth

import (
	"slices"
	"time"
)

// Throttle slows down who guesses passwords: for each user and address, and for each address
// whatever the user. It counts different guesses only, so an application that sends the same
// outdated password all day keeps nobody else from signing in. Not safe for concurrent use.
type Throttle struct{ failures map[Guesser]*failure }

// Guesser is who is slowed down. With an empty User it stands for all of an address.
type Guesser struct{ User, Address string }

// failure is what is known of one guesser.
type failure struct {
	guesses int
	last    [2]Digest // the newest wrong passwords
	until   time.Time // until then nothing is tried
	forget  time.Time
}

// Digest stands for a password that was tried.
type Digest [32]byte

const (
	freeGuesses        = 5  // of a user from an address
	freeGuessesAddress = 50 // from an address
	longestWait        = 5 * time.Minute
	forgetAfter        = 15 * time.Minute
	maxGuessers        = 20_000
)

// Wait returns for how long nothing is tried of a user from an address; 0: now.
func (t *Throttle) Wait(who Guesser, now time.Time) time.Duration {
	var wait time.Duration
	for _, g := range []Guesser{who, {Address: who.Address}} {
		if f := t.failures[g]; f != nil {
			wait = max(wait, f.until.Sub(now))
		}
	}
	return wait
}

// Known reports whether a password was wrong just before, and need not be tried again.
func (t *Throttle) Known(who Guesser, guess Digest, now time.Time) bool {
	f := t.failures[who]
	return f != nil && now.Before(f.forget) && slices.Contains(f.last[:min(f.guesses, len(f.last))], guess)
}

// Failed notes a wrong password.
func (t *Throttle) Failed(who Guesser, guess Digest, now time.Time) {
	if t.failures == nil {
		t.failures = map[Guesser]*failure{}
	}
	t.failed(who, guess, now, freeGuesses)
	t.failed(Guesser{Address: who.Address}, guess, now, freeGuessesAddress)
}

func (t *Throttle) failed(who Guesser, guess Digest, now time.Time, free int) {
	f := t.failures[who]
	if f == nil || now.After(f.forget) {
		if f == nil && len(t.failures) >= maxGuessers {
			t.sweep(now)
		}
		f = &failure{}
		t.failures[who] = f
	}
	f.guesses++
	f.last[1], f.last[0] = f.last[0], guess
	f.forget = now.Add(forgetAfter)
	if over := f.guesses - free; over >= 0 {
		f.until = now.Add(min(time.Second<<min(over, 10), longestWait))
	}
}

// sweep makes room: what is over goes first, then who need not wait, then anybody.
func (t *Throttle) sweep(now time.Time) {
	for _, from := range []func(*failure) time.Time{
		func(f *failure) time.Time { return f.forget },
		func(f *failure) time.Time { return f.until },
		func(*failure) time.Time { return time.Time{} },
	} {
		for g, f := range t.failures {
			if len(t.failures) < maxGuessers*9/10 {
				return
			}
			if now.After(from(f)) {
				delete(t.failures, g)
			}
		}
	}
}

// Succeeded forgets the failures of a user from an address.
func (t *Throttle) Succeeded(who Guesser) { delete(t.failures, who) }
