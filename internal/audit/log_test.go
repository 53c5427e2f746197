package audit

import (
	"bytes"
	"errors"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/configs"
	"nactor/internal/events"
	"nactor/internal/events/eventstest"
	"nactor/internal/logging"
	"nactor/internal/naming"
)

var client, neighbor = netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.3")

func newLog(t *testing.T) (*Log, *bytes.Buffer) {
	out := &bytes.Buffer{}
	logger := slog.New(logging.NewHandler(out, slog.LevelInfo))
	return NewLog(logger, logger, eventstest.Recorder(t), time.Now), out
}

// Programs parse these lines.
func TestLines(t *testing.T) {
	l, out := newLog(t)
	action := New("namespace.create").With("namespaceId", "a").With("namespaceName", "b op=c\n")
	l.Record(Entry{Action: action, User: "ann", From: client, Via: "POST /path", Status: StatusOK})
	l.Deny("bob", client, "sign in", errors.New("no"))
	for _, want := range []string{
		` INFO change user=ann from=127.0.0.2 what="POST /path namespaceId=a namespaceName=\"b op=c?\" op=namespace.create" status=200`,
		` WARN refused user=bob from=127.0.0.2 what="sign in" reason=no`,
	} {
		if !strings.Contains(out.String(), want+"\n") {
			t.Errorf("%s lacks %s", out, want)
		}
	}
}

func TestChangesAreListedWithoutTimeline(t *testing.T) {
	l, _ := newLog(t)
	l.events = events.Open(events.Options{Dir: t.TempDir(), MaxBytes: 0})
	defer l.events.Close()
	for i := range maxChanges + 1 {
		l.Record(Entry{Action: New("change"), User: strconv.Itoa(i), Status: StatusOK})
	}
	if list := l.Changes(); len(list) != maxChanges || list[0].User != "1" {
		t.Errorf("%d changes, want the latest %d", len(list), maxChanges)
	}
}

func TestEveryFieldIsBounded(t *testing.T) {
	l, out := newLog(t)
	long := strings.Repeat("\x00x", 1<<19)
	name := configs.Name{Key: configs.Key{Namespace: long, Group: long, DataID: long}, Variant: configs.TagVariant(long)}
	action := PublishConfig(&configs.Publish{Name: name, IPs: strings.Split(long, "x")})
	l.Record(Entry{Action: action, User: long, From: client, ForwardedFor: long, Status: StatusOK})
	l.Deny(long, client, long, errors.New(long))
	target, denial := l.Changes()[0].Target, l.Denials()[0]
	kept := len(target.Namespace + target.Group + target.Name + denial.User + denial.What + denial.Reason)
	if max(out.Len(), kept) > 6<<10 {
		t.Errorf("%d bytes are logged, and %d kept", out.Len(), kept)
	}
}

func TestOnlyRepeatedDenialsAreMerged(t *testing.T) {
	l, out := newLog(t)
	for _, what := range []string{"GET /configs", "GET /configs", "DELETE /configs"} {
		l.Deny("bob", client, what, errors.New("no"))
	}
	l.Flush()
	if text := out.String(); strings.Count(text, "GET") != 1 || strings.Count(text, "DELETE") != 1 {
		t.Errorf("want one line for each distinct request, got\n%s", text)
	}
}

func TestFailuresOfOneClientAreSummarized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, out := newLog(t)
		l.Record(Entry{Action: New("the.change"), From: client, Status: StatusOK})
		l.Deny("neighbor", neighbor, "sign in", errors.New("no"))
		for i := range 1000 {
			l.Deny(strconv.Itoa(i), client, "sign in", errors.New("no"))
			l.Record(Entry{Action: New("failed").WithInt("n", i), From: client, Status: 400})
		}
		l.Deny("another", neighbor, "sign in", errors.New("no"))
		if d := l.Denials(); len(d) != maxDenials || d[len(d)-1].User != "neighbor" {
			t.Errorf("the denial of another client is displaced: the oldest is %v", d[len(d)-1])
		}
		time.Sleep(window)
		synctest.Wait()
		text := out.String()
		if strings.Count(text, "\n") != 4+maxFailuresPerClient || !strings.Contains(text, "more failures from=127.0.0.2 count=1980") {
			t.Error(text)
		}
		for i := range 2 * maxFailedChanges {
			l.Record(Entry{Action: New("failed").WithInt("n", i), From: client, Status: 400})
			time.Sleep(window)
		}
		if list := l.Changes(); len(list) != 1+maxFailedChanges || !strings.Contains(list[0].What, "the.change") {
			t.Errorf("%d entries, starting with %v", len(list), list[0])
		}
	})
}

func TestFailuresOfManyClientsAreLimited(t *testing.T) {
	l, out := newLog(t)
	for i, from := 0, client; i < 3*maxFailures; i, from = i+1, from.Next() {
		l.Deny("", from, "sign in", errors.New("no"))
	}
	l.Flush()
	if n := strings.Count(out.String(), "\n"); n != maxFailures+1 || !strings.Contains(out.String(), "from=others count=2000") {
		t.Errorf("%d lines", n)
	}
}

// oneInstance is a registry in which every service has the same instance.
type oneInstance struct {
	naming.Reader
	in *naming.Instance
}

func (r oneInstance) View(naming.Key) *naming.View {
	return &naming.View{Instances: []*naming.Instance{r.in}}
}

func TestRoutineRegistrations(t *testing.T) {
	for _, tt := range []struct {
		name                  string
		change                func(*naming.Instance)
		ephemeral, persistent bool
	}{
		{"repeated", func(*naming.Instance) {}, true, true},
		{"new and offline", func(in *naming.Instance) { in.Port, in.Enabled = 2, false }, true, true},
		{"offline", func(in *naming.Instance) { in.Enabled = false }, false, false},
		{"unhealthy", func(in *naming.Instance) { in.Healthy = false }, true, false},
		{"weight", func(in *naming.Instance) { in.Weight = 0 }, true, false},
		{"cluster", func(in *naming.Instance) { in.Cluster = "b" }, true, false},
		{"metadata", func(in *naming.Instance) { in.Metadata = naming.NewMetadata(naming.Pair{Key: "k"}) }, true, false},
	} {
		for ephemeral, want := range map[bool]bool{true: tt.ephemeral, false: tt.persistent} {
			old := naming.Instance{IP: "127.0.0.1", Port: 1, Weight: 1, Enabled: true, Healthy: true, Ephemeral: ephemeral}
			next := old
			tt.change(&next)
			if got := Routine(oneInstance{in: &old}, naming.Key{}, naming.Register{Instance: &next}); got != want {
				t.Errorf("%s, ephemeral %t: routine is %t", tt.name, ephemeral, got)
			}
		}
	}
}
