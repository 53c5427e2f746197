package auth

import (
	"slices"
	"time"
)

// Throttle slows down password guessing with exponential backoff, per user and address, and per
// address across users. It counts only distinct guesses, so an application that keeps sending the
// same outdated password locks nobody out. It is not safe for concurrent use.
type Throttle struct {
	// Recheck, if not 0, is how long a password stays known as wrong. A directory also rejects the
	// right one while an account is locked. Each failed recheck doubles the time, because it counts
	// toward that lock.
	Recheck time.Duration

	failures map[ThrottleKey]*failureState
}

// ThrottleKey identifies who is throttled. An empty User stands for all users at the address.
type ThrottleKey struct{ User, Address string }

// failureState holds the failed logins of one key.
type failureState struct {
	guesses int
	last    [2]wrongPassword // the latest wrong passwords
	until   time.Time        // attempts are blocked until then
	expires time.Time
}

type wrongPassword struct {
	digest  Digest
	checked time.Time
	recheck time.Duration // after checked
}

// Digest is the hash of an attempted password.
type Digest [32]byte

const (
	freeGuesses        = 5  // per user and address
	freeGuessesAddress = 50 // per address
	maxBackoff         = 5 * time.Minute
	failureTTL         = 15 * time.Minute
	maxRecheck         = 15 * time.Minute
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
	w := t.find(key, guess, now)
	return w != nil && (t.Recheck == 0 || now.Sub(w.checked) < w.recheck)
}

// find returns the record of a recent wrong password, or nil.
func (t *Throttle) find(key ThrottleKey, guess Digest, now time.Time) *wrongPassword {
	f := t.failures[key]
	if f == nil || !now.Before(f.expires) {
		return nil
	}
	if i := slices.IndexFunc(f.last[:min(f.guesses, len(f.last))], func(w wrongPassword) bool { return w.digest == guess }); i >= 0 {
		return &f.last[i]
	}
	return nil
}

// Failed records a wrong password. One that has only been rechecked is not a new guess.
func (t *Throttle) Failed(key ThrottleKey, guess Digest, now time.Time) {
	if w := t.find(key, guess, now); w != nil {
		w.checked, w.recheck = now, min(2*w.recheck, maxRecheck)
		if t.Recheck != 0 { // or the next recheck would start over
			t.failures[key].expires = now.Add(maxRecheck + failureTTL)
		}
		return
	}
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
	f.last[1], f.last[0] = f.last[0], wrongPassword{guess, now, t.Recheck}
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
