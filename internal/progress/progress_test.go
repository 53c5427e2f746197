package progress

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyProgressExtendsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last Status
		ctx, cancel := WithTimeout(Watch(t.Context(), func(s Status) { last = s }), time.Minute)
		defer cancel()
		scan := func() {
			for done := range 10 {
				time.Sleep(50 * time.Second)
				Report(ctx, "scanning", done+1, 10)
			}
		}
		scan()
		if ctx.Err() != nil || last.String() != "scanning: 10 of 10" {
			t.Fatalf("after a slow scan: %v, and the outer watcher saw %q", context.Cause(ctx), last)
		}
		scan()
		if !errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			t.Errorf("after the same scan again: %v, want a timeout", context.Cause(ctx))
		}
	})
}
