package wake

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cause, start := errors.New("refused"), time.Now()
		failTwice := func(then func() error) func() error {
			calls := 0
			return func() error {
				if calls++; calls <= 2 {
					return cause
				}
				return then()
			}
		}
		if err := Retry(ctx, time.Second, failTwice(func() error { return nil })); err != nil || time.Since(start) != 2*time.Second {
			t.Errorf("got %v after %v, want success after two pauses", err, time.Since(start))
		}
		if err := Retry(ctx, time.Second, failTwice(func() error { <-ctx.Done(); return ctx.Err() })); !errors.Is(err, cause) {
			t.Errorf("got %v, want the error from before the timeout", err)
		}
	})
}
