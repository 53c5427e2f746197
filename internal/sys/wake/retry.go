package wake

import (
	"context"
	"time"
)

// Retry calls try until it succeeds, with a pause after each failure. If ctx ends first, it returns
// the last error from before that, because the one from a canceled call hides the real cause.
func Retry(ctx context.Context, pause time.Duration, try func() error) error {
	var last error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if Sleep(ctx, pause) != nil {
			return last
		}
	}
}
