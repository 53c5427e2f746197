package events

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

func options(t testing.TB, node string) Options {
	plenty := func(string) (int64, error) { return 1 << 40, nil }
	return Options{Dir: t.TempDir(), Node: node, MaxBytes: 256 << 20, MaxAge: 30 * 24 * time.Hour, FreeSpace: plenty}
}

func open(t testing.TB, opt Options) *Recorder {
	r := Open(opt)
	t.Cleanup(r.Close)
	return r
}

// cluster returns n recorders, and the timeline of the first.
func cluster(t *testing.T, n int) ([]*Recorder, *Timeline) {
	var all []*Recorder
	var peers []Peer
	for i := range n {
		r := open(t, options(t, fmt.Sprintf("10.9.0.%d:8848", i)))
		all, peers = append(all, r), append(peers, Peer{r.opt.Node, r.Answer})
	}
	return all, &Timeline{Local: all[0], Peers: func() []Peer { return peers[1:] }}
}

func service(name string) Resource {
	return Service(naming.Key{Namespace: "public", Group: "G", Name: name})
}

func instance(k Kind, name string, n int) Event {
	return Event{Kind: k, Resource: service(name), IP: fmt.Sprintf("10.%d.%d.%d", n>>16, n>>8&255, n&255), Port: 80, Cluster: "DEFAULT"}
}

func pageOf(t testing.TB, tl *Timeline, q Query) Page {
	t.Helper()
	page, err := tl.Search(context.Background(), q)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

// find returns the events of all pages.
func find(t testing.TB, tl *Timeline, q Query) (all []Event) {
	t.Helper()
	for {
		page := pageOf(t, tl, q)
		all = append(all, page.Events...)
		if q.Cursor = page.Next; page.Next == "" {
			return all
		}
	}
}

func local(t testing.TB, r *Recorder, f Filter) []Event {
	t.Helper()
	return find(t, &Timeline{Local: r}, Query{Filter: f, Limit: MaxLimit})
}

func TestFilters(t *testing.T) {
	r, now := open(t, options(t, "n:1")), time.Now()
	for i, e := range []Event{
		{Kind: InstanceRegistered, Resource: service("a<\"b"), IP: "2001:db8:0:0:0:0:0:1"},
		{Kind: InstanceOffline, Resource: service("a"), IP: "10.0.0.11", Origin: Origin{User: "ann", Operator: true}},
		{Kind: ConfigPublished, Resource: Config("dev", "G", "a"), Origin: Origin{Source: netip.MustParseAddr("::ffff:10.0.0.1")}},
		{Kind: ServiceDelivery, Resource: service("a"), Details: &Details{Undelivered: []string{"[2001:db8::1]:5"}}},
		{Kind: NodeLost, Details: &Details{Member: "10.0.0.1:8848"}},
		{Kind: AdminChange, Origin: Origin{User: "ann"}},
		{Kind: AdminRequest, Resource: service("a")},
		{Kind: RequestFailed, Resource: service("a")},
	} {
		e.Time, e.ID = now.Add(time.Duration(-i)*time.Second), ID(i+1)
		r.Record(e)
	}
	reads := func(resource string) *Reader { return &Reader{[]auth.Permission{{Resource: resource, Action: "r"}}} }
	for name, c := range map[string]struct {
		Filter
		want []ID
	}{
		"all":       {Filter{}, []ID{1, 2, 3, 4, 5, 6, 8}},
		"time":      {Filter{Since: now.Add(-2500 * time.Millisecond), Until: now.Add(-time.Millisecond)}, []ID{2, 3}},
		"escaped":   {Filter{Resource: Resource{Service: "a<\"b"}}, []ID{1}},
		"either":    {Filter{Resource: Resource{Service: "a<\"b", DataID: "a"}}, []ID{1, 3}},
		"namespace": {Filter{Resource: Resource{Namespace: "dev"}}, []ID{3}},
		"IPv4":      {Filter{IP: "10.0.0.1"}, []ID{3, 5}},
		"IPv6":      {Filter{IP: "[2001:DB8::0:1]"}, []ID{1, 4}},
		"user":      {Filter{User: "ann"}, []ID{2, 6}},
		"families":  {Filter{Kinds: []Kind{"instance", "admin"}}, []ID{1, 2, 6}},
		"requests":  {Filter{Kinds: []Kind{AdminRequest}}, []ID{7}},
		"services":  {Filter{Reader: reads("public:*:naming/a")}, []ID{2, 4, 5}},
		"configs":   {Filter{Reader: reads("*:*:config/*")}, []ID{3, 5}},
		"nothing":   {Filter{Reader: &Reader{}}, []ID{5}},
	} {
		var got []ID
		for _, e := range local(t, r, c.Filter) {
			got = append(got, e.ID)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestParseKinds(t *testing.T) {
	if got, err := ParseKinds("node, instance.removed,"); err != nil || !slices.Equal(got, []Kind{"node", InstanceRemoved}) {
		t.Error(got, err)
	}
	if _, err := ParseKinds("instances"); errdefs.KindOf(err) != errdefs.KindInvalid {
		t.Error(err)
	}
}

// In virtual time, no search times out and leaves a node out of a page.
func TestPagesHaveEachFactOnce(t *testing.T) { synctest.Test(t, testPagesHaveEachFactOnce) }

func testPagesHaveEachFactOnce(t *testing.T) {
	nodes, tl := cluster(t, 3)
	random, now := rand.New(rand.NewPCG(1, 2)), time.Now()
	const facts = 200
	for i := range facts {
		at := now.Add(-time.Duration(random.IntN(100)) * time.Second) // out of order, with ties
		for _, n := range random.Perm(3)[:1+random.IntN(3)] {
			e := instance(InstanceRemoved, "mine", i)
			e.ID, e.Time = ID(i+1), at.Add(-time.Duration(random.IntN(3))*20*time.Second)
			nodes[n].Record(e)
			nodes[n].Record(instance(InstanceRemoved, "secret", i))
		}
	}
	reader := &Reader{[]auth.Permission{{Resource: "public:*:naming/mine", Action: "r"}}}
	q := Query{Filter: Filter{Reader: reader}, Limit: 17}
	if page := pageOf(t, tl, q); len(page.Events) != q.Limit {
		t.Errorf("the first page has %d events", len(page.Events))
	}
	all, ids := find(t, tl, q), map[ID]bool{}
	for _, e := range all {
		ids[e.ID] = true
	}
	if len(all) != facts || len(ids) != facts || !slices.IsSortedFunc(all, newestFirst) {
		t.Errorf("got %d events about %d facts, want %d in order", len(all), len(ids), facts)
	}
}

func TestMerge(t *testing.T) {
	nodes, tl := cluster(t, 2)
	now := time.Now()
	for _, r := range nodes {
		r.Record(Event{Kind: NodeLost, ID: 1, Time: now.Add(-30 * time.Second)})
		r.Record(Event{Kind: NodeLost, ID: 1, Time: now})
		r.Record(Event{Kind: ConfigPublished, ID: 2, Time: now.Add(-time.Second), Origin: Origin{Cause: Database}})
	}
	nodes[1].Record(Event{Kind: ConfigPublished, ID: 2, Time: now, Origin: Origin{Cause: Request, User: "ann"}})
	if got := find(t, tl, Query{Filter: Filter{Kinds: []Kind{NodeLost}}}); len(got) != 2 {
		t.Errorf("a node that was lost twice: %+v", got)
	}
	if got := find(t, tl, Query{Filter: Filter{Kinds: []Kind{ConfigPublished}}}); len(got) != 1 || got[0].User != "ann" {
		t.Errorf("a write and its echoes: %+v", got)
	}
}

func TestFollow(t *testing.T) {
	nodes, tl := cluster(t, 2)
	down := false
	tl.Peers = func() []Peer {
		return []Peer{{nodes[1].opt.Node, func(ctx context.Context, q []byte) ([]byte, error) {
			if down {
				return nil, errors.New("down")
			}
			return nodes[1].Answer(ctx, q)
		}}}
	}
	record := func(node int, id ID, age time.Duration) {
		nodes[node].Record(Event{Kind: NodeLost, ID: id, Time: time.Now().Add(-age)})
	}
	record(0, 1, 0)
	page := pageOf(t, tl, Query{})
	expect := func(want ...ID) {
		t.Helper()
		var got []ID
		for more := true; more; more = page.More {
			page = pageOf(t, tl, Query{After: page.Follow, Limit: 2})
			for _, e := range page.Events {
				got = append(got, e.ID)
			}
		}
		if !slices.Equal(got, want) || down != (len(page.Missing) == 1) {
			t.Errorf("got %v without %v, want %v", got, page.Missing, want)
		}
	}
	record(1, 1, 0) // a copy
	record(0, 2, time.Hour)
	record(0, 3, 0)
	expect(2, 3)
	down = true
	record(1, 4, 0)
	record(0, 5, 0)
	expect(5)
	down = false
	expect(4)
	expect()
	for _, q := range []Query{{After: "x"}, {Cursor: "!"}, {After: page.Follow, Cursor: page.Follow}} {
		if _, err := tl.Search(t.Context(), q); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

func TestSurvivesATornTail(t *testing.T) {
	opt := options(t, "n:1")
	killed := open(t, opt)
	killed.Record(instance(InstanceRegistered, "a", 1))
	killed.Record(instance(InstanceRegistered, "a", 2))
	killed.flush(false)
	seg := killed.store.series[instances].segments[0]
	killed.store.series[instances].file.Close()
	if err := os.Truncate(seg.path, seg.size-9); err != nil {
		t.Fatal(err)
	}
	r := open(t, opt)
	r.Record(instance(InstanceRegistered, "a", 3))
	if got := local(t, r, Filter{}); len(got) != 2 || got[0].IP != "10.0.0.3" || got[1].IP != "10.0.0.1" {
		t.Errorf("got %+v", got)
	}
}

func TestLimitsOnBytesAndAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := options(t, "n:1")
		opt.MaxBytes = 1 << 20
		r := open(t, opt)
		r.Record(Event{Kind: ConfigPublished, Resource: Config("", "G", "a")})
		for i := range 10_000 {
			r.Record(instance(InstanceRemoved, "a", i))
		}
		if len(local(t, r, Filter{Kinds: []Kind{"config"}})) != 1 || len(local(t, r, Filter{IP: "10.0.39.15"})) != 1 {
			t.Error("the config change or the last removal is gone")
		}
		if size := r.Stats().Bytes; size > opt.MaxBytes*56/100 {
			t.Errorf("%d bytes are stored", size)
		}
		time.Sleep(opt.MaxAge + time.Second)
		got := local(t, r, Filter{})
		if left, _ := filepath.Glob(filepath.Join(opt.Dir, "*", "*")); len(got)+len(left) > 0 {
			t.Errorf("%d events and the files %v are left", len(got), left)
		}
	})
}

func TestFloodsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, seen := open(t, options(t, "n:1")), 0
		r.Subscribe(func(Event) { seen++ })
		for i := range maxQueue + 5 {
			r.Record(instance(InstanceRegistered, "a", i))
		}
		counts := map[Cause]int{}
		for _, e := range local(t, r, Filter{Resource: service("a"), Kinds: []Kind{Omitted}}) {
			counts[e.Cause] += e.Count
		}
		if counts[QueueFull] != 5 || counts[RateLimit] != maxQueue-burst || seen != maxQueue {
			t.Errorf("omitted %v, and a subscriber saw %d", counts, seen)
		}
		r.Record(instance(InstanceRemoved, "a", 1))
		if got := local(t, r, Filter{Kinds: []Kind{InstanceRemoved}}); len(got) != 1 {
			t.Errorf("the flood has hidden another kind: %+v", got)
		}
	})
}

func TestFlappingEndsWithTheLastState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := open(t, options(t, "n:1"))
		for i := range 100 {
			time.Sleep(time.Millisecond)
			r.Record(instance([]Kind{InstanceUnhealthy, InstanceHealthy}[i%2], "a", 1))
		}
		r.flush(false)
		time.Sleep(dampingWindow)
		if got := local(t, r, Filter{}); len(got) != 11 || got[0].Kind != InstanceHealthy || got[0].Omitted != 89 {
			t.Errorf("got %d events, the last %+v", len(got), got[0].Details)
		}
	})
}

func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt, free := options(t, "n:1"), int64(17<<20)
		opt.MinFree, opt.FreeSpace = 16<<20, func(string) (int64, error) { return free, nil }
		r := open(t, opt)
		for i := range 3 {
			r.Record(instance(InstanceRemoved, "a", i))
			r.flush(false)
			time.Sleep(summaryEvery)
		}
		if st := r.Stats(); st.Bytes != 0 || st.Dropped != 3 {
			t.Errorf("stats: %+v", st)
		}
		free = 1 << 30
		if got := local(t, r, Filter{IP: "10.0.0.1"}); len(got) != 1 || got[0].Cause != Disk || got[0].Count != 3 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, tl := cluster(t, 2)
		fast, slow, frozen := netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.2:1"), netip.MustParseAddrPort("10.0.0.3:1")
		change, earlier := Change{Resource: service("a"), ID: 7}, time.Now()
		time.Sleep(time.Millisecond)
		nodes[0].Expect(Change{Resource: service("a"), ID: 6}, []Subscriber{fast})
		nodes[0].Confirm(change.Resource, fast, time.Now())
		nodes[0].Expect(change, []Subscriber{fast, slow})
		nodes[0].Confirm(change.Resource, fast, time.Now())
		nodes[1].Expect(change, []Subscriber{frozen})
		nodes[1].Confirm(change.Resource, frozen, earlier) // of an older push
		time.Sleep(2 * time.Second)
		nodes[0].Confirm(change.Resource, slow, time.Now())
		first := pageOf(t, tl, Query{})
		time.Sleep(deliveryTimeout)
		got := find(t, tl, Query{Filter: Filter{IP: "10.0.0.3"}})
		if len(got) != 1 {
			t.Fatalf("got %+v", got)
		}
		summary := fmt.Sprint(got[0].Subscribers, got[0].Delivered, got[0].SlowestMs, got[0].Undelivered, got[0].Slowest)
		if summary != "3 2 2000 [10.0.0.3:1]10.0.0.2:1" {
			t.Errorf("got %s", summary)
		}
		if late := pageOf(t, tl, Query{After: first.Follow}).Events; len(late) != 1 || late[0].Subscribers != 1 {
			t.Errorf("the late part: %+v", late)
		}
		if n := nodes[1].deliveries.tracked.Load(); n != 0 {
			t.Errorf("%d subscribers are still tracked", n)
		}
	})
}

func BenchmarkRecord(b *testing.B) {
	r, e := open(b, options(b, "n:1")), instance(InstanceRegistered, "a", 1)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		e.Port = i
		if r.Record(e); i%4000 == 0 {
			r.flush(false)
		}
	}
}

// BenchmarkMillion searches a million events, 30 a second, about 10,000 services.
func BenchmarkMillion(b *testing.B) {
	opt := options(b, "10.9.0.1:8848")
	opt.MaxBytes = 1 << 30
	r, start := open(b, opt), time.Now().Add(-10*time.Hour)
	for i := 0; i < 1e6; {
		batch := make([]Event, 10_000)
		for j := range batch {
			batch[j] = instance(InstanceRegistered, fmt.Sprintf("service-%04d", i%10_000), i)
			batch[j].Time = start.Add(time.Duration(i) * time.Second / 30)
			batch[j].Origin = Origin{Cause: Request, User: "orders", Source: netip.MustParseAddr(batch[j].IP)}
			r.complete(&batch[j])
			i++
		}
		if _, err := r.store.append(batch, time.Now()); err != nil {
			b.Fatal(err)
		}
	}
	for name, f := range map[string]Filter{
		"latest": {}, "service": {Resource: Resource{Service: "service-0042"}}, "ip": {IP: "10.0.1.255"},
		"reader": {Reader: &Reader{[]auth.Permission{{Resource: "public:*:naming/service-0042", Action: "r"}}}},
	} {
		b.Run(name, func(b *testing.B) {
			var page Page
			for b.Loop() {
				page = pageOf(b, &Timeline{Local: r}, Query{Filter: f})
			}
			b.ReportMetric(float64(len(page.Events)), "events")
			b.ReportMetric(float64(r.Stats().Bytes)/1e6, "MB-on-disk")
		})
	}
}

func TestHangingFilesBlockNobody(t *testing.T) {
	opt := options(t, "127.0.0.1:8848")
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		opt.FreeSpace = func(string) (int64, error) { <-release; return 1 << 40, nil }
		r, seen, began := Open(opt), 0, time.Now()
		r.Subscribe(func(Event) { seen++ })
		for i := range 3 {
			r.Record(Event{Kind: NodeStarted, Details: &Details{Member: fmt.Sprint(i)}})
			r.Flush()
		}
		if _, err := r.Latest(t.Context(), 1); errdefs.KindOf(err) != errdefs.KindUnavailable {
			t.Errorf("a search returns %v, want an error of kind unavailable", err)
		}
		r.Close()
		if dropped := r.Stats().Dropped; seen != 3 || dropped != 2 || time.Since(began) != diskTimeout {
			t.Errorf("%d events passed on and %d dropped after %v, want 3 and 2 after %v", seen, dropped, time.Since(began), diskTimeout)
		}
	})
}

func TestOnlyAdministratorsSeeHeaviestClients(t *testing.T) {
	all, tl := cluster(t, 2)
	heaviest := []Share{{"ann", netip.MustParseAddr("10.1.1.1"), 90}}
	all[1].Record(Event{Kind: NodeOverloaded, Details: &Details{Heaviest: heaviest}})
	if got := pageOf(t, tl, Query{Filter: Filter{IP: "10.1.1.1"}, Limit: 9}).Events; len(got) != 1 || !slices.Equal(got[0].Heaviest, heaviest) {
		t.Errorf("an administrator finds %+v", got)
	}
	if got := pageOf(t, tl, Query{Filter: Filter{Reader: &Reader{}}, Limit: 9}).Events; len(got) != 1 || got[0].Heaviest != nil {
		t.Errorf("a reader finds %+v", got)
	}
	if got := pageOf(t, tl, Query{Filter: Filter{Reader: &Reader{}, IP: "10.1.1.1"}, Limit: 9}).Events; len(got) != 0 {
		t.Errorf("a reader who guesses the address finds %+v", got)
	}
}

// BenchmarkPageOfABurst reads the first page after a burst, all of which is searched for copies.
func BenchmarkPageOfABurst(b *testing.B) {
	for _, n := range []int{burst / 10, burst} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			r, batch := open(b, options(b, "10.9.0.1:8848")), make([]Event, n)
			for i := range batch {
				batch[i] = instance(InstanceRegistered, fmt.Sprint("service-", i), i)
				batch[i].Time = time.Now()
				r.complete(&batch[i])
			}
			if _, err := r.store.append(batch, time.Now()); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				if page := pageOf(b, &Timeline{Local: r}, Query{Limit: 10}); len(page.Events) != 10 {
					b.Fatalf("got %d events", len(page.Events))
				}
			}
		})
	}
}
