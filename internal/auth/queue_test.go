package auth_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
)

// Neither a caller that gives up nor a change that the store cannot hold fails the other changes of its batch.
func TestChangesOfABatchFailAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q auth.Queue
		var stored auth.Tables
		proceed := make(chan struct{})
		write := func(ctx context.Context, b auth.Batch) error {
			next, err := b.Apply(stored, auth.Tables.With)
			select {
			case <-proceed:
			case <-ctx.Done():
				return errdefs.Unavailable("%w", ctx.Err())
			}
			if slices.Contains(next.Users, auth.User{Name: "unstorable"}) {
				return errdefs.Rejected("the store cannot hold this name")
			}
			stored = next
			return err
		}
		impatient, giveUp := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		kinds := make([]errdefs.Kind, 4)
		for i, name := range []string{"first", "impatient", "unstorable", "last"} {
			ctx := t.Context()
			if name == "impatient" {
				ctx = impatient
			}
			wg.Go(func() { kinds[i] = errdefs.KindOf(q.Change(ctx, auth.CreateUser{User: auth.User{Name: name}}, write)) })
			synctest.Wait()
		}
		proceed <- struct{}{} // the other three form the second batch
		synctest.Wait()
		giveUp()
		synctest.Wait()
		close(proceed)
		wg.Wait()
		none := errdefs.KindOf(nil)
		want := []errdefs.Kind{none, errdefs.KindUnavailable, errdefs.KindRejected, none}
		if !slices.Equal(kinds, want) || fmt.Sprint(stored.Users) != "[{first  0} {last  0}]" {
			t.Errorf("the errors have the kinds %v, want %v; stored %v", kinds, want, stored.Users)
		}
	})
}
