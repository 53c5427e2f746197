package cutover

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// The copied node is cut off from raft, so only the witness gets a write.
func TestWitnessFindsWritesThatTheCopyLacks(t *testing.T) {
	const db, web = "serviceName=db&ephemeral=false&ip=127.0.0.1", "serviceName=web&ip=127.0.0.1"
	for write, want := range map[string]string{
		"POST /instance " + db + "&port=2":                                     "@@db",
		"DELETE /instance " + db + "&port=1":                                   "@@db",
		"POST /instance serviceName=new&ephemeral=false&ip=127.0.0.1&port=1":   "@@new",
		"PUT /instance " + web + "&port=1&enabled=false":                       "@@web",
		"PUT /service serviceName=web&protectThreshold=0.5":                    "@@web",
		"PUT /operator/switches entry=check&value=false":                       "the switch check",
		"POST /instance " + db + "&port=1&healthy=false":                       "",
		"POST /instance " + db + "&port=3&healthy=false&clusterName=unchecked": "@@db",
		"POST /instance " + web + "&port=2":                                    "",
		"DELETE /instance " + web + "&port=1":                                  "",
	} {
		for _, isLate := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				sourceOf := func(java *simulated) source {
					return source{java: java.api, fenced: true, switches: java.api.Switches, settingsChanged: time.Now}
				}
				both := []string{
					"POST /instance " + db + "&port=1&healthy=true", "POST /instance " + web + "&port=1",
					"POST /instance " + db + "&port=3&healthy=true&clusterName=unchecked",
					`PUT /cluster serviceName=db&clusterName=unchecked&checkPort=1&healthChecker={"type":"NONE"}`,
				}
				copied, other := simulate(t, both...), simulate(t, both...)
				if !isLate {
					other.send(write)
				}
				w := witness{source: sourceOf(other)}
				err := sourceOf(copied).copy(t.Context(), plan{}, func(ctx context.Context, b *batch) error {
					if isLate && b.Fence == raiseFence {
						time.AfterFunc(maxListLag-100*time.Millisecond, func() { other.send(write) })
					}
					return w.observe(ctx, b)
				})
				if isRefused := err != nil; isRefused != (want != "") || (isRefused && !strings.Contains(err.Error(), want)) {
					t.Errorf("%s, late=%t: got %v, want a difference in %q", write, isLate, err, want)
				}
			})
		}
	}
}

func TestWitnessReadsBesideTheCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		java := simulate(t, "POST /instance serviceName=db&ephemeral=false&ip=127.0.0.1&port=1")
		java.latency = func(*http.Request) time.Duration { return 500 * time.Millisecond }
		s := source{java: java.api, fenced: true, switches: java.api.Switches, settingsChanged: func() time.Time { return time.Time{} }}
		w := witness{source: s}
		if err := s.copy(t.Context(), plan{}, w.observe); err != nil {
			t.Errorf("two reads fit behind the fence, but: %v", err)
		}
	})
}
