package records

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
)

// heldDocuments lets each update wait until release is closed.
type heldDocuments struct {
	Documents
	release chan struct{}
}

func (d heldDocuments) UpdateDocument(ctx context.Context, name string, compute func([]byte, uint64) ([]byte, error)) error {
	<-d.release
	return d.Documents.UpdateDocument(ctx, name, compute)
}

// Changes that wait are written together. Each gets its own result, and one that was given up is not written.
func TestWaitingAccountChangesShareAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := heldDocuments{open(t, t.TempDir()), make(chan struct{})}
		a, err := OpenAccounts(d)
		if err != nil {
			t.Fatal(err)
		}
		abandoned, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		errs := make([]error, 5)
		for i, name := range []string{"a", "b", "b", "c", "abandoned"} {
			ctx := t.Context()
			if name == "abandoned" {
				ctx = abandoned
			}
			wg.Go(func() { errs[i] = a.Change(ctx, auth.CreateUser{User: auth.User{Name: name}}) })
			synctest.Wait()
		}
		cancel()
		synctest.Wait()
		close(d.release)
		wg.Wait()
		allWritten := errs[0] == nil && errs[1] == nil && errs[3] == nil
		if !allWritten || errdefs.KindOf(errs[2]) != errdefs.KindInvalid || errdefs.KindOf(errs[4]) != errdefs.KindUnavailable {
			t.Errorf("the results: %v", errs)
		}
		value, version, err := d.Document(accountsDocument)
		stored, _ := decodeAccounts(value, version)
		const want = "[{a  0} {b  0} {c  0}]"
		if err != nil || version != 2 || fmt.Sprint(stored.Users) != want || fmt.Sprint(a.Accounts().Tables().Users) != want {
			t.Errorf("version %d has %v, error %v; want %s after two writes", version, stored.Users, err, want)
		}
	})
}
