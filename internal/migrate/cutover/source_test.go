package cutover

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

func TestSourceMustNotLackInstancesForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listsAfter := func(delay time.Duration) lister {
			at := time.Now().Add(delay)
			return func(context.Context) (nacosclient.Lists, error) {
				if time.Now().Before(at) {
					return nil, nil
				}
				return nacosclient.Lists{{Name: "orders"}: {Instances: []*naming.Instance{{IP: "127.0.0.1"}}}}, nil
			}
		}
		if err := awaitSubset(t.Context(), listsAfter(0), listsAfter(3*time.Second), nil, copies.AddressOf); err != nil {
			t.Errorf("an instance in transit: %v", err)
		}
		if awaitSubset(t.Context(), listsAfter(0), listsAfter(time.Hour), nil, copies.AddressOf) == nil {
			t.Error("a missing instance was accepted")
		}
	})
}
