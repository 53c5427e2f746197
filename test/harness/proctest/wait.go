package proctest

import (
	"errors"
	"testing"
	"time"
)

// Timeout bounds a wait that only has to detect a hang. It says nothing about speed: the
// simulator checks timing in virtual time, and package bench measures rates.
const Timeout = time.Minute

// Eventually polls until a condition holds and returns how long that took. It fails the test on
// timeout, with the condition's last error.
func Eventually[C func() bool | func() error](t testing.TB, timeout time.Duration, what string, condition C) time.Duration {
	t.Helper()
	check, ok := any(condition).(func() error)
	if !ok {
		holds := any(condition).(func() bool)
		check = func() error {
			if !holds() {
				return errors.New("condition is false")
			}
			return nil
		}
	}
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for begin := time.Now(); ; <-tick.C {
		err := check()
		took := time.Since(begin)
		if err == nil {
			return took
		}
		if took > timeout {
			t.Fatalf("not within %v: %s: %v", timeout, what, err)
		}
	}
}
