package rolling

import (
	"context"
	"time"

	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// stallTimeout is how long work whose length depends on the data may make no progress. It is longer
// than the timeout of a request.
const stallTimeout = 45 * time.Second

// retryWhileProgressing calls try until it succeeds, or stalls.
func retryWhileProgressing(ctx context.Context, try func(context.Context) error) error {
	ctx, cancel := progress.WithTimeout(ctx, stallTimeout)
	defer cancel()
	return wake.Retry(ctx, time.Second, func() error { return try(ctx) })
}

// stopTimeout limits the graceful shutdown of a server.
const stopTimeout = 30 * time.Second
