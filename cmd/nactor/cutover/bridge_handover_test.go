package cutover

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// knownToJava is the lowest port of the instances that Java has from the start.
const knownToJava = 10

// handOver returns the steps of a hand-over, sorted, with their seconds. after is what Nactor has once its
// connections have ended.
func handOver(t *testing.T, before, after []*naming.Instance, arrived nacosclient.Registered, input string) (steps []string, left int, err error) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		phase, began, local := "1", time.Now(), before
		record := func(side string) func(context.Context, string, naming.Key, *naming.Instance) error {
			return func(_ context.Context, method string, _ naming.Key, in *naming.Instance) error {
				mu.Lock()
				defer mu.Unlock()
				steps = append(steps, fmt.Sprintf("%s %ds %s %s %d", phase, time.Since(began)/time.Second, side, method, in.Port))
				return nil
			}
		}
		left, err = BridgeHandover{
			Local: func(context.Context) (map[naming.Key][]*naming.Instance, error) {
				return map[naming.Key][]*naming.Instance{shop: local}, nil
			},
			Registered: func(context.Context) (nacosclient.Registered, error) { return arrived, nil },
			WriteLocal: record("Nactor"), WriteJava: record("Java"),
			Beat: func(_ context.Context, _ naming.Key, in *naming.Instance) (bool, error) {
				return in.Port >= knownToJava, nil
			},
			Ready:    func() { phase, began = "2", time.Now() },
			SendAway: func(context.Context) error { local = after; return nil },
			Warn:     func(error) {},
			Input:    bufio.NewReader(strings.NewReader(input)),
		}.Run(t.Context())
	})
	slices.Sort(steps)
	return steps, left, err
}

func TestBridgeHandoverEndsOnlyWhatIsAccountedFor(t *testing.T) {
	arrives, deregisters, sendsHeartbeats, late := direct(1, "127.0.0.1"), direct(2, "127.0.0.2"), online(3), online(4)
	all := []*naming.Instance{arrives, deregisters, sendsHeartbeats, late}
	log := fmt.Sprintf("\nINFO Client remove for service Service{namespace='%s', group='%s', name='%s', ephemeral=true, revision=3}, 2_127.0.0.2_2\n"+
		"WARN remove instance from non-exist client: 127.0.0.1:3#true\n", shop.Namespace, shop.Group, shop.Name)
	steps, left, err := handOver(t, all, all, nacosclient.Registered{shop: {arrives.Addr(): {"2_127.0.0.1_2"}}}, log)
	if want := []string{"2 0s Nactor DELETE 2", "2 0s Nactor DELETE 3", "2 2s Nactor DELETE 1"}; err != nil || left != 1 || !slices.Equal(steps, want) {
		t.Errorf("got %q with %d left, %v; want %q with 1", steps, left, err, want)
	}
}

func TestBatchIsWithdrawnOnlyAsAWhole(t *testing.T) {
	stopped, sibling, other := connected(1, "batch"), connected(2, "batch"), connected(3, "other")
	got := withdrawn([]*naming.Instance{stopped, sibling, other}, []*naming.Instance{sibling})
	if !slices.Equal(got, []*naming.Instance{other}) {
		t.Errorf("got %v, want only the instance of the other client", got)
	}
}

func TestBridgeHandoverCarriesTheStateOf1xClients(t *testing.T) {
	disabled := func(in *naming.Instance) *naming.Instance {
		in.Enabled = false
		return in
	}
	before := []*naming.Instance{online(1), disabled(online(2)), online(3), online(4), disabled(local(6)), disabled(online(knownToJava))}
	after := []*naming.Instance{online(1), disabled(online(2)), disabled(online(3)), online(5)}
	steps, _, err := handOver(t, before, after, nil, "\n")
	if want := []string{"1 0s Java POST 2", "2 0s Java DELETE 4", "2 0s Java POST 3", "2 0s Java POST 5"}; err != nil || !slices.Equal(steps, want) {
		t.Errorf("got %q, %v; want %q", steps, err, want)
	}
	if steps, _, err := handOver(t, before[:1], after, nil, ""); err == nil || steps != nil {
		t.Errorf("without a line of input: %q, %v", steps, err)
	}
}
