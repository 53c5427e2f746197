package cutover

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
)

func TestNactorMayStartWhileItProgresses(t *testing.T) {
	const minutes = 10
	for stallsAt, wantReady := range map[int]bool{minutes: true, minutes / 2: false} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			env := &machine.Env{
				RunningServer: func(string) (int, string, error) { return 1, "", nil },
				Ready: func(context.Context, string) error {
					if done := min(int(time.Since(began).Minutes()), stallsAt); done < minutes {
						return fmt.Errorf("loading: %d of %d", done, minutes)
					}
					return nil
				},
			}
			r := &replacement{}
			r.Machine = &machine.Machine{Options: machine.Options{Env: env}, Config: &settings.Config{}}
			_, err := r.startNactor(t.Context())
			if waited := int(time.Since(began).Minutes()); (err == nil) != wantReady || waited < stallsAt {
				t.Errorf("with progress for %d minutes: got %v after %d, want ready: %t", stallsAt, err, waited, wantReady)
			}
		})
	}
}
