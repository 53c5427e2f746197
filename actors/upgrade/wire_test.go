package upgrade

import (
	"reflect"
	"testing"
	"time"

	"nactor/internal/naming/switchover"
)

// A report survives a round trip.
func TestReportOnTheWire(t *testing.T) {
	want := switchover.Report{
		Node: "n", Process: "p", Applied: switchover.Initial(), Round: 7, Ready: true, Reasons: []string{"one", "two"}, Without1X: true,
		Services: 3, Pending: 2, OldestPending: time.Second, Differing: []switchover.Differing{{Service: "s", Differences: []string{"d"}}},
	}
	for field := range reflect.TypeFor[switchover.Report]().Fields() {
		if reflect.ValueOf(want).FieldByIndex(field.Index).IsZero() {
			t.Errorf("the test does not set %s", field.Name)
		}
	}
	got, err := fromReport("n", toReport(want))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}
