package auth

import (
	"slices"
	"time"
)

// Throttle slows down password guessing with exponential backoff, per user and address, and per
// address across users. It counts only distinct guesses, so an application that keeps sending the
// same outdated password locks nobody out. It is not safe for concurrent use.
type Throttle struct{ failures map[ThrottleKey]*failureState }

// ThrottleKey identifies who is throttled. An empty User stands for all users at the address.
type ThrottleKey struct{ User, Address string }

// failureState holds the failed logins of one key.
type failureState struct {
	guesses int
	last    [2]Digest // the latest wrong passwords
	until   time.Time // attempts are blocked until then
	expires time.Time
}

// Digest is the hash of an attempted password.
type Digest [32]byte

const (
	freeGuesses        = 5  // per user and address
	freeGuessesAddress = 50 // per address
	maxBackoff         = 5 * time.Minute
	failureTTL         = 15 * time.Minute
	maxThrottleKeys    = 20_000
)

// Wait returns how long login attempts are still blocked for a key, or 0 if they are not.
func (t *Throttle) Wait(key ThrottleKey, now time.Time) time.Duration {
	var wait time.Duration
	for _, g := range []ThrottleKey{key, {Address: key.Address}} {
		if f := t.failures[g]; f != nil {
			wait = max(wait, f.until.Sub(now))
		}
	}
	return wait
}

// KnownWrong reports whether a password has just failed, and so need not be checked again.
func (t *Throttle) KnownWrong(key ThrottleKey, guess Digest, now time.Time) bool {
	f := t.failures[key]
	return f != nil && now.Before(f.expires) && slices.Contains(f.last[:min(f.guesses, len(f.last))], guess)
}

// Failed records a wrong password.
func (t *Throttle) Failed(key ThrottleKey, guess Digest, now time.Time) {
	if t.failures == nil {
		t.failures = map[ThrottleKey]*failureState{}
	}
	t.failed(key, guess, now, freeGuesses)
	t.failed(ThrottleKey{Address: key.Address}, guess, now, freeGuessesAddress)
}

func (t *Throttle) failed(key ThrottleKey, guess Digest, now time.Time, free int) {
	f := t.failures[key]
	if f == nil || now.After(f.expires) {
		if f == nil && len(t.failures) >= maxThrottleKeys {
			t.sweep(now)
		}
		f = &failureState{}
		t.failures[key] = f
	}
	f.guesses++
	f.last[1], f.last[0] = f.last[0], guess
	f.expires = now.Add(failureTTL)
	if over := f.guesses - free; over >= 0 {
		f.until = now.Add(min(time.Second<<min(over, 10), maxBackoff))
	}
}

// sweep evicts entries: expired ones first, then those that are not blocked, then any.
func (t *Throttle) sweep(now time.Time) {
	for _, from := range []func(*failureState) time.Time{
		func(f *failureState) time.Time { return f.expires },
		func(f *failureState) time.Time { return f.until },
		func(*failureState) time.Time { return time.Time{} },
	} {
		for g, f := range t.failures {
			if len(t.failures) < maxThrottleKeys*9/10 {
				return
			}
			if now.After(from(f)) {
				delete(t.failures, g)
			}
		}
	}
}

// Succeeded clears the failures of a key.
func (t *Throttle) Succeeded(key ThrottleKey) { delete(t.failures, key) }
