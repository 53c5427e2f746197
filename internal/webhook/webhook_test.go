package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
)

const (
	delay  = 30 * time.Second
	settle = 3 * time.Minute

	everything = "*" // for rig.reject: the target is down
)

var created = []naming.Namespace{{ID: "7b1f", Name: "prod"}, {ID: "dev", Name: "Team A"}, {ID: "9c2e", Name: "dev"}}

// rig is a cluster in virtual time, with one target.
type rig struct {
	t     *testing.T
	nodes []*Notifier
	stops []func()

	mu        sync.Mutex
	dead      map[string]bool
	starting  map[string]bool // not ready, and without namespaces
	available map[string]bool
	replies   []int    // statuses of the next responses
	rejects   string   // if not empty, a request with this text gets 400
	drops     []string // the recorded events, as "count kind name: reason"
	bodies    []string
	times     []time.Time
}

func newRig(t *testing.T, target Target) *rig {
	r := &rig{t: t, dead: map[string]bool{}, starting: map[string]bool{}, available: map[string]bool{}}
	target.URL = "http://receiver.invalid/"
	ids := []string{"0", "1", "2"}
	for _, id := range ids {
		n := New(Config{
			Targets: []Target{target}, Delay: delay, Logger: slog.New(slog.DiscardHandler), ID: id, Addr: id,
			ConsoleURL: "http://console/", Record: r.record,
			Namespaces: func() []naming.Namespace { return r.namespaces(id) }, NamespacesInUse: func() []string { return []string{"used"} },
			Ready: func() bool { return r.namespaces(id) != nil }, View: r.view, Outage: r.outage, Pass: r.pass,
			Peers: func() []string { return slices.DeleteFunc(slices.Clone(ids), func(s string) bool { return s == id }) },
		})
		n.client.Transport = r
		r.nodes = append(r.nodes, n)
	}
	for _, n := range r.nodes {
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { n.Run(ctx) })
		r.stops = append(r.stops, func() { cancel(); wg.Wait() })
		t.Cleanup(r.stops[len(r.stops)-1])
	}
	return r
}

func (r *rig) set(m map[string]bool, key string, value bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m[key] = value
}

func (r *rig) setAvailable(service string, available bool) {
	r.set(r.available, service, available)
	e := lost(service)
	for _, n := range r.nodes {
		n.Changed(naming.Key{Namespace: e.Namespace, Group: e.Group, Name: service})
	}
}

func (r *rig) namespaces(node string) []naming.Namespace {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.starting[node] {
		return nil
	}
	return created
}

func (r *rig) reject(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rejects = text
}

func (r *rig) record(e events.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drops = append(r.drops, fmt.Sprintf("%d %s %s: %s", e.Count, e.Of, e.Service+e.DataID, e.Reason))
}

func (r *rig) expectDrops(want ...string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.drops, want) {
		r.t.Errorf("dropped %q, want %q", r.drops, want)
	}
}

func (r *rig) view(k naming.Key) *naming.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &naming.View{Instances: []*naming.Instance{{Enabled: true, Healthy: r.available[k.Name]}}}
}

func (r *rig) pass(_ context.Context, node string, batch []byte) bool {
	r.mu.Lock()
	dead := r.dead[node]
	r.mu.Unlock()
	return !dead && r.nodes[node[0]-'0'].Receive(batch)
}

func (r *rig) RoundTrip(req *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(req.Body)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bodies, r.times = append(r.bodies, string(body)), append(r.times, time.Now())
	resp := &http.Response{StatusCode: 200, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(`{"errcode":0}`))}
	if len(r.replies) > 0 {
		resp.StatusCode, r.replies = r.replies[0], r.replies[1:]
	}
	switch {
	case r.rejects == everything:
		resp.StatusCode = http.StatusBadGateway
	case r.rejects != "" && strings.Contains(string(body), r.rejects):
		resp.StatusCode = http.StatusBadRequest
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		resp.Header.Set("Retry-After", "90")
	}
	if strings.Contains(string(body), "unsafe") && strings.Contains(string(body), "http://console/") {
		resp.Body = io.NopCloser(strings.NewReader(`{"errcode":430101}`))
	}
	return resp, nil
}

// after waits, and returns the new requests.
func (r *rig) after(d time.Duration) []string {
	time.Sleep(d)
	r.mu.Lock()
	defer r.mu.Unlock()
	bodies := r.bodies
	r.bodies = nil
	return bodies
}

// expect waits, and compares the new messages, each given as "node: kind name, ...".
func (r *rig) expect(d time.Duration, want ...string) {
	r.t.Helper()
	var got []string
	for _, body := range r.after(d) {
		var m message
		if err := json.Unmarshal([]byte(body), &m); err != nil {
			r.t.Fatal(err)
		}
		var list []string
		for _, n := range m.Events {
			list = append(list, string(n.Kind)+" "+n.Service+n.DataID+n.Member)
		}
		if m.Dropped > 0 {
			list = append(list, fmt.Sprint("dropped ", m.Dropped))
		}
		got = append(got, m.Node+": "+strings.Join(list, ", "))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("got %q, want %q", got, want)
	}
}

func recorded(kind events.Kind, r events.Resource, member string) events.Event {
	id := events.Identify(string(kind), r.Namespace, r.Service, r.DataID, member, time.Now().String())
	return events.Event{Kind: kind, ID: id, Time: time.Now(), Resource: r, Details: &events.Details{Member: member}}
}

func published(dataID string) events.Event {
	return recorded(events.ConfigPublished, events.Config("", "G", dataID), "")
}

func lost(service string) events.Event {
	e := recorded(events.InstanceUnhealthy, events.Resource{Namespace: "public", Group: "G", Service: service}, "")
	e.Availability = events.Lost
	return e
}

func TestProcessThatIsLostTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, e := newRig(t, Target{Format: JSON}), recorded(events.NodeLost, events.Resource{}, "x")
		ids := map[events.ID]bool{}
		lose := func(witnesses ...*Notifier) {
			t.Helper()
			for _, n := range witnesses {
				e.Time = time.Now()
				n.Observe(e)
				time.Sleep(events.MergeWindow / 3)
			}
			var m message
			bodies := r.after(settle)
			if len(bodies) != 1 || json.Unmarshal([]byte(bodies[0]), &m) != nil || len(m.Events) != 1 || ids[m.Events[0].ID] {
				t.Fatalf("want one event with a new ID, got %q", bodies)
			}
			ids[m.Events[0].ID] = true
		}
		lose(r.nodes[:2]...) // the last node misses it
		for range 2 {        // until the loss is forgotten
			r.nodes[0].Observe(published("a"))
			r.after(2 * seenFor)
		}
		lose(r.nodes...)
		lose(r.nodes...)
	})
}

func TestOneMessageForOneEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		e := recorded(events.NodeLost, events.Resource{}, "x")
		r.nodes[1].Observe(e)
		r.nodes[0].Observe(e)
		r.expect(time.Minute, "0: node.lost x")

		r.set(r.dead, "0", true)
		r.nodes[2].Observe(e) // a late copy
		r.nodes[2].Observe(published("a"))
		r.expect(time.Minute, "1: config.published a")
	})
}

func TestOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: DingTalk})
		e := recorded(events.NodeOverloaded, events.Resource{}, "x")
		e.Cause, e.Heaviest = events.CPU, []events.Share{{User: "@all", Addr: netip.MustParseAddr("10.0.0.7"), Percent: 93}}
		r.nodes[2].Observe(e)
		r.nodes[2].Observe(recorded(events.NodeOverloadEnded, events.Resource{}, "x"))
		want := ` x, cause cpu, heaviest clients: ＠all at 10.0.0.7 (93%)\nhttp://console/#/\n\nSent by 0`
		if got := r.after(settle); len(got) != 1 || !strings.Contains(got[0], "Nactor: node overloaded") || !strings.Contains(got[0], want) {
			t.Errorf("got %q, want one message with %q", got, want)
		}
	})
}

func TestOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.nodes[0].Observe(lost("restarts"))
		r.nodes[0].Observe(lost("down"))
		r.expect(delay / 2)
		r.setAvailable("restarts", true)
		r.expect(settle, "0: service.unavailable down")

		r.stops[0]() // it was both the owner and the sender
		r.setAvailable("down", true)
		r.expect(settle, "1: service.recovered down")
	})
}

func TestSecondLossOfAReportedOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.nodes[0].Observe(lost("s"))
		r.expect(delay+minInterval, "0: service.unavailable s")
		r.nodes[1].Observe(lost("s")) // it has taken over with an outdated replica
		r.expect(settle)

		r.nodes[1].Observe(lost("s")) // too late for a copy
		r.expect(delay+minInterval, "0: service.recovered s", "0: service.unavailable s")

		r.setAvailable("s", true)
		r.expect(minInterval, "0: service.recovered s")
		r.setAvailable("s", false)
		r.nodes[1].Observe(lost("s")) // as early as a copy, but after a recovery
		r.expect(settle, "0: service.unavailable s")
	})
}

// Only one node sees a brief recovery, and then stops.
func TestSecondLossAfterAnotherNodesRecovery(t *testing.T) {
	for name, lossFirst := range map[string]bool{"loss first": true, "recovery first": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, Target{Format: JSON})
				first := lost("s")
				r.nodes[0].Observe(first)
				r.expect(delay+minInterval, "0: service.unavailable s")
				loseAgain := func() {
					r.nodes[1].Observe(lost("s"))
					r.expect(2 * passEvery)
				}
				if lossFirst {
					loseAgain()
				}
				ended := outage{loss: eventOf(ServiceUnavailable, &first)}
				r.nodes[2].passBatch(t.Context(), batch{Events: []event{ended.recovery(time.Now())}})
				r.stops[2]()
				r.expect(minInterval, "0: service.recovered s")
				if !lossFirst {
					loseAgain()
				}
				r.expect(settle, "0: service.unavailable s")
				r.setAvailable("s", true)
				r.expect(settle, "0: service.recovered s")
			})
		})
	}
}

func TestFilters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON, Kinds: []Kind{ConfigPublished, NodeLost}, Namespaces: []string{"public"}})
		for _, e := range []events.Event{
			lost("s"), published("a"), recorded(events.ConfigPublished, events.Config("dev", "G", "b"), ""),
			recorded(events.NodeLost, events.Resource{}, "x"), recorded(events.NodeLeft, events.Resource{}, "y"),
		} {
			r.nodes[0].Observe(e)
		}
		r.expect(settle, "0: config.published a, node.lost x")
	})
}

func TestBurstIsMergedAcrossNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: DingTalk})
		for i := range 1200 { // for a minute
			r.nodes[i%3].Observe(lost(fmt.Sprint("s", i)))
			time.Sleep(50 * time.Millisecond)
		}
		total, bodies := 0, r.after(settle)
		for _, body := range bodies {
			var n int
			_, count, _ := strings.Cut(body, "no available instance (")
			fmt.Sscan(strings.Replace(count, ")", " ", 1), &n)
			total += n
		}
		if total != 1200 || len(bodies) > 7 {
			t.Errorf("%d messages about %d services", len(bodies), total)
		}
	})
}

func TestRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.replies = []int{503, 404, 429, 200, 410}
		r.nodes[0].Observe(published("a"))
		bodies := r.after(settle)
		if len(bodies) != 4 || bodies[0] != bodies[3] {
			t.Fatalf("%q", bodies)
		}
		for i, want := range []time.Duration{10 * time.Second, 20 * time.Second, 90 * time.Second} {
			if got := r.times[i+1].Sub(r.times[i]); got != want {
				t.Errorf("retry %d after %v, want %v", i+1, got, want)
			}
		}
		r.nodes[0].Observe(published("b"))
		r.expect(settle, "0: config.published b")
		r.nodes[0].Observe(published("c"))
		r.expect(settle, "0: config.published c, dropped 1")
		r.expectDrops("1 config.published b: the target returned 410 Gone")
		if got, want := r.nodes[0].Stats(0), (Stats{Sent: 2, Failed: 4, Dropped: 1}); got != want {
			t.Errorf("%+v, want %+v", got, want)
		}
	})
}

func TestFullQueueKeepsOtherKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: DingTalk})
		for i := range maxQueued + 7 {
			r.nodes[1].Observe(published(fmt.Sprint(i)))
		}
		r.nodes[1].Observe(recorded(events.NodeLost, events.Resource{}, "x"))
		bodies := r.after(settle)
		for _, want := range []string{"node lost", "config published (10000)", "and 9990 more", "could not be sent: 7;"} {
			if len(bodies) != 1 || !strings.Contains(bodies[0], want) {
				t.Errorf("no %q in %q", want, bodies)
			}
		}
		r.expectDrops("7  : the queue was full")
	})
}

func TestStopFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Target{Format: JSON})
		r.nodes[0].Observe(published("a"))
		r.stops[0]()
		r.expect(0, "0: config.published a")
	})
}

// The signatures were computed with Python's hmac module.
func TestSignatures(t *testing.T) {
	now := time.Unix(1700000000, 0)
	m := &message{Node: "n", Events: []event{}}
	header := encodeJSON(m, "key", now).header["Nactor-Signature"]
	if header != "sha256=ff48940d8d2f455ef4f7588d2b0701f7a71ae688281a4542ef4b08d1756d9cbb" {
		t.Error("JSON:", header)
	}
	query := encodeDingTalk(m, "key", now).query
	if query.Get("sign") != "J/e3ja90z6G1KhzBfvEan5y1e/s+VfdKf8Ov6XOE5WU=" || query.Get("timestamp") != "1700000000000" {
		t.Error("DingTalk:", query)
	}
	body := encodeFeishu(m, "key", now).body
	if !bytes.Contains(body, []byte(`"sign":"q6Oev4Wrs23QSZVkmQVsgFJ6N6asqz82R5NA5r3kxD0=","timestamp":"1700000000"`)) {
		t.Errorf("Feishu: %s", body)
	}
}

func TestChatMessagesAreInertAndSmall(t *testing.T) {
	for _, name := range []string{
		`<!channel> <at user_id="all"></at> @all [a](https://a.example) *b*` + "\n\u202e", strings.Repeat("<", 600), "a",
	} {
		m := &message{Node: "n", console: "c/"}
		for _, kind := range slices.Repeat(Kinds(), 100) {
			r := events.Resource{Namespace: name, Group: name, Service: name}
			m.Events = append(m.Events, event{Kind: kind, Resource: r, User: name, Reason: name, Gray: name})
		}
		for _, p := range m.paragraphs(maxText) {
			if strings.ContainsAny(p.text, "<>@[]*/\u202e") || strings.Contains(p.text, "a.example") || strings.ContainsAny(p.link, "<>@[]*| \n") {
				t.Errorf("%.300s", p)
			}
			if len(p.text) > 3000 {
				t.Error("a block is too long for Slack")
			}
		}
		if text := m.text(maxWeComText); len(text) > maxWeComText || strings.Count(text, "Nactor: ") != len(Kinds()) {
			t.Errorf("for WeCom, %d bytes: %s", len(text), text)
		}
		if size := len(encodeFeishu(m, "key", time.Now()).body); size > 20_000 {
			t.Errorf("%d bytes", size)
		}
	}
	if got := inert("订单-app_1.yaml"); got != "订单-app_1.yaml" {
		t.Error(got)
	}
}

func TestResponses(t *testing.T) {
	for _, tt := range []struct {
		format     Format
		status     int // 0: nothing listens
		body, want string
		permanent  bool
	}{
		{Slack, 200, "ok", "", false},
		{Slack, 404, "no_service", "no_service", true},
		{Slack, 400, "s3cret", "400 Bad Request", false},
		{JSON, 204, "", "", false},
		{JSON, 307, "", "redirects are not followed", false},
		{JSON, 308, "", "redirects are not followed", true},
		{JSON, 404, "Cannot POST /s3cret", "404 Not Found", false},
		{JSON, 0, "", "refused", false},
		{DingTalk, 200, `{"errcode":0,"errmsg":"ok"}`, "", false},
		{DingTalk, 200, `{"errcode":"0"}`, "", false},
		{DingTalk, 502, `{"errcode":0}`, "502", false},
		{DingTalk, 200, `{"errcode":660026}`, "rate limit", false},
		{DingTalk, 200, `{"errcode":123}`, "errcode 123", false},
		{DingTalk, 200, `{"errcode":310000,"errmsg":"s3cret"}`, "errcode 310000", true},
		{Feishu, 200, `{"StatusCode":0,"code":0,"data":{}}`, "", false},
		{Feishu, 200, `{"StatusCode":0}`, "", false},
		{Feishu, 400, `{"code":9499,"msg":"too many request"}`, "code 9499", false},
		{Feishu, 200, `{"code":19001}`, "token is unknown", true},
		{Feishu, 200, `<html>`, "has no code", false},
		{Feishu, 200, `{"code":null}`, "has no code", false},
		{WeCom, 200, `{"errcode":45009}`, "rate limit", false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("access_token") != "s3cret" {
				t.Errorf("request for %s", r.URL)
			}
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(tt.status)
			io.WriteString(w, tt.body)
		}))
		if tt.status == 0 {
			server.Close()
		}
		target := &Target{URL: server.URL + "/s3cret?access_token=s3cret", Secret: "s3cret", Format: tt.format}
		var got failure
		if f := post(t.Context(), newClient(), target, newMessage(&Config{}, []event{{Kind: test}})); f != nil {
			got = *f
		}
		server.Close()
		leaks := strings.Contains(got.reason, "s3cret") || strings.Contains(got.reason, "127.0.0.1")
		if leaks || !strings.Contains(got.reason, tt.want) || (got.reason == "") != (tt.want == "") || got.permanent != tt.permanent {
			t.Errorf("%+v: %+v", tt, got)
		}
	}
}

func TestReportedOutageIsCheckedOnlyAfterAChange(t *testing.T) {
	all, now := &New(Config{}).outages, time.Now()
	loss := eventOf(ServiceUnavailable, new(lost("s")))
	expect := func(when string, want bool) {
		checked := false
		available := func(events.Resource) bool { checked = true; return false }
		if all.check(now, delay, available, func(events.Resource, *facts) {}, func(event) {}); checked != want {
			t.Errorf("%s: checked is %v", when, checked)
		}
	}
	all.watch(loss, now)
	expect("when it is due", true)
	expect("afterwards", false)
	for range maxQueued {
		all.changed.add(events.Resource{})
	}
	expect("after too many changes", true)
	now = now.Add(maxOutageAge + time.Second)
	if expect("when it is old", true); len(all.watched) > 0 {
		t.Error("it is still watched")
	}
}
