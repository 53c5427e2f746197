package handover

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/copies/copiestest"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

var (
	shop      = copiestest.Shop
	online    = copiestest.Online
	connected = copiestest.Connected
	direct    = copiestest.Direct
	local     = copiestest.Local
)

const (
	persistentPort = 7
	rejectedPort   = 8  // its override
	foreignPort    = 80 // likewise, in another service
	knownToJava    = 10 // the lowest port of the instances that Java has from the start
)

// handOverCase has a script of a hand-over. Times are the seconds since Ready.
type handOverCase struct {
	before, after []*naming.Instance // in Nactor; after is for when its connections have ended, and defaults to before
	overrides     [2]map[int]string  // by port, likewise
	input, log    string
	hangs         bool                   // the input never ends
	earlier       nacosclient.Registered // in Java before Ready
	arrived       nacosclient.Registered
	arriveAt      int
	leaveAt       int // until then, Nactor ignores deregistrations
	route         Route
	switchAt      int              // if not zero, when the route becomes RouteToJava
	closed        map[string]error // by port, from Ready on

	want     []string // sorted; phase 1 precedes Ready
	wantLeft int
	wantErr  bool
}

// play is the state of a running script.
type play struct {
	script    handOverCase
	phase     int
	began     time.Time
	local     []*naming.Instance
	overrides map[int]string
	deleted   sync.Map

	mu    sync.Mutex
	steps []string
}

func (p *play) now() int { return int(time.Since(p.began) / time.Second) }

func (p *play) record(step ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps = append(p.steps, strings.TrimSpace(fmt.Sprintln(append([]any{p.phase, fmt.Sprint(p.now(), "s")}, step...)...)))
}

type fakeNactor struct{ *play }

func (n fakeNactor) Instances(context.Context) (map[naming.Key][]*naming.Instance, error) {
	return map[naming.Key][]*naming.Instance{shop: n.local}, nil
}

func (n fakeNactor) Overrides(context.Context) (Overrides, error) {
	all := Overrides{}
	for port, text := range n.overrides {
		key := shop
		if port == foreignPort {
			key.Name = "another"
		}
		all[InstanceKey{key, online(port).Addr(), port != persistentPort}] = text
	}
	return all, nil
}

func (fakeNactor) Overridden(_ context.Context, list []InstanceKey) (all []*naming.Instance, _ error) {
	for _, o := range list {
		all = append(all, online(o.Port))
	}
	return all, nil
}

func (n fakeNactor) WriteInstance(_ context.Context, method string, _ naming.Key, in *naming.Instance) error {
	if n.now() < n.script.leaveAt {
		return nil
	}
	if _, repeated := n.deleted.LoadOrStore(in, true); repeated && in.Client != nil && n.script.arrived[shop][in.Addr()] == nil {
		return nil
	}
	n.record("Nactor", method, in.Port)
	return nil
}

func (n fakeNactor) SendAway(context.Context) error {
	n.overrides = n.script.overrides[1]
	n.record("away")
	if n.script.after != nil {
		n.local = n.script.after
	}
	return nil
}

func (n fakeNactor) Route(context.Context) Route {
	if n.script.switchAt > 0 && n.now() >= n.script.switchAt {
		return RouteToJava
	}
	return n.script.route
}

type fakeJava struct{ *play }

func (j fakeJava) Registered(context.Context) (nacosclient.Registered, error) {
	if j.phase == 1 {
		return j.script.earlier, nil
	}
	if j.now() < j.script.arriveAt {
		return nil, nil
	}
	return j.script.arrived, nil
}

func (fakeJava) Beat(_ context.Context, _ naming.Key, in *naming.Instance) (bool, error) {
	return in.Port >= knownToJava, nil
}

func (j fakeJava) WriteInstance(_ context.Context, method string, _ naming.Key, in *naming.Instance) error {
	switch {
	case method != http.MethodPut:
		j.record("Java", method, in.Port)
	case in.Port == rejectedPort, in.Port == foreignPort:
		return errors.New("rejected")
	default:
		j.record("override", in.Port)
	}
	return nil
}

func (c handOverCase) run(t *testing.T) {
	p := &play{script: c, phase: 1, began: time.Now(), local: c.before, overrides: c.overrides[0]}
	var input io.Reader = strings.NewReader(c.input)
	if c.hangs {
		r, w := io.Pipe()
		defer w.Close()
		input = r
	}
	log := make(chan string, strings.Count(c.log, "\n"))
	for line := range strings.Lines(c.log) {
		log <- line
	}
	left, err := handover{
		nactor: fakeNactor{p}, java: fakeJava{p},
		Ready: func() { p.phase, p.began = 2, time.Now() },
		Warn: func(err error) {
			if err != nil {
				p.record("warning")
			}
		},
		Input: bufio.NewReader(input), Log: log,
	}.run(copiestest.WithPorts(t.Context(), func(port string) error {
		if p.phase == 1 && port != "9" {
			return nil
		}
		return c.closed[port]
	}))
	slices.Sort(p.steps)
	if (err != nil) != c.wantErr || left != c.wantLeft || !slices.Equal(p.steps, c.want) {
		t.Errorf("got %q with %d left, %v; want %q with %d", p.steps, left, err, c.want, c.wantLeft)
	}
}

func TestBridgeHandover(t *testing.T) {
	list := func(all ...*naming.Instance) []*naming.Instance { return all }
	disabled := func(in *naming.Instance) *naming.Instance {
		in.Enabled = false
		return in
	}
	deregistrations := fmt.Sprintf("INFO Client remove for service Service{namespace='%s', group='%s', name='%s', ephemeral=true, revision=3}, 2_127.0.0.2_2\n"+
		"WARN remove instance from non-exist client: 127.0.0.1:3#true\n", shop.Namespace, shop.Group, shop.Name)
	batch := list(connected(1, "1_127.0.0.1_1"), connected(2, "1_127.0.0.1_1"))
	first := nacosclient.Registered{shop: {online(1).Addr(): {"2_127.0.0.1_2"}}}
	for name, c := range map[string]handOverCase{
		"only what is accounted for ends": {
			before: list(local(1), direct(2, "127.0.0.2"), online(3), online(4)), input: "\n", log: deregistrations, arrived: first,
			want: []string{"2 0s Nactor DELETE 2", "2 0s Nactor DELETE 3", "2 0s away", "2 1s Nactor DELETE 1"}, wantLeft: 1,
		},
		"a neighbor that an earlier run has moved deregisters": {
			before: list(direct(2, "127.0.0.2")), input: "\n", log: deregistrations,
			earlier: nacosclient.Registered{shop: {direct(3, "127.0.0.2").Addr(): {"2_127.0.0.2_2"}}},
			want:    []string{"2 0s away"}, wantLeft: 1,
		},
		"a provider stops, a pod vanishes, and one was never reachable": {
			before: list(local(1), local(2), local(9)), input: "\n",
			closed: map[string]error{"1": syscall.ECONNREFUSED, "2": os.ErrDeadlineExceeded, "9": syscall.ECONNREFUSED},
			want:   []string{"2 0s Nactor DELETE 1", "2 0s Nactor DELETE 2", "2 0s away"}, wantLeft: 1,
		},
		"a provider stops before Nactor has ended its connection": {
			before: list(local(1)), input: "\n", closed: map[string]error{"1": syscall.ECONNREFUSED}, leaveAt: 11,
			want: []string{"2 0s away", "2 11s Nactor DELETE 1"},
		},
		"a batch outlasts one of its ports until its client arrives": {
			before: batch, input: "\n", closed: map[string]error{"2": syscall.ECONNREFUSED}, arrived: first, arriveAt: 3,
			want: []string{"2 0s away", "2 3s Nactor DELETE 1"},
		},
		"a batch ends with its last port": {
			before: batch, input: "\n", closed: map[string]error{"1": os.ErrDeadlineExceeded, "2": syscall.ECONNREFUSED},
			want: []string{"2 0s Nactor DELETE 1", "2 0s away"},
		},
		"overrides are copied, and again if they change": {
			before: list(local(1), local(2), local(3), local(4)), after: list(local(1)), input: "\n",
			overrides: [2]map[int]string{{1: "same", 2: "old", 3: "reset", 5: "moved", persistentPort: "same"}, {1: "same", 2: "new", 4: "new", 5: "moved", persistentPort: "same"}},
			want: []string{
				"1 0s override 1", "1 0s override 2", "1 0s override 3", "1 0s override 7",
				"2 0s away", "2 0s override 2", "2 0s override 3", "2 0s override 4",
			}, wantLeft: 1,
		},
		"a drained provider starts meanwhile": {
			after: list(local(1)), overrides: [2]map[int]string{{1: "kept"}, {1: "kept"}}, input: "\n",
			want: []string{"2 0s away", "2 0s override 1"}, wantLeft: 1,
		},
		"a rejected change is an error, and holds up only the instances that have arrived": {
			before: list(local(1), local(2)), arrived: first, closed: map[string]error{"2": syscall.ECONNREFUSED},
			overrides: [2]map[int]string{nil, {rejectedPort: "a"}}, input: "\n",
			want: []string{"2 0s Nactor DELETE 2", "2 0s away", "2 30s warning"}, wantLeft: 1, wantErr: true,
		},
		"a rejected change holds up no other service": {
			before: list(local(1)), arrived: first, overrides: [2]map[int]string{nil, {foreignPort: "a"}}, input: "\n",
			want: []string{"2 0s away", "2 1s Nactor DELETE 1", "2 30s warning"}, wantErr: true,
		},
		"nobody moves without an override": {before: list(local(rejectedPort)), overrides: [2]map[int]string{{rejectedPort: "a"}}, input: "\n", wantErr: true},
		"1.x clients keep their state": { // this Java forgets an instance at once
			before: list(online(1), disabled(online(2)), online(3), online(4), disabled(local(6))), input: "\n",
			after: list(online(1), disabled(online(2)), disabled(online(3)), online(5)),
			want:  []string{"1 0s Java POST 2", "1 0s Java POST 2", "2 0s Java DELETE 4", "2 0s Java POST 3", "2 0s Java POST 5", "2 0s away"}, wantLeft: 4,
		},
		"the caller dies after it has switched": {
			before: list(online(1)), after: list(disabled(online(1))), route: RouteToNactor, switchAt: 3,
			want: []string{"2 8s Java POST 1", "2 8s away"}, wantLeft: 1,
		},
		"the caller's connection hangs":             {hangs: true, route: RouteToNactor, switchAt: 60, want: []string{"2 65s away"}},
		"a rerun's connection hangs":                {hangs: true, route: RouteToJava, want: []string{"2 31s away"}},
		"a rerun's caller dies":                     {route: RouteToJava, want: []string{"2 5s away"}},
		"the caller dies before it has switched":    {before: list(online(1)), route: RouteToNactor, wantErr: true},
		"the caller dies, and the route is unknown": {before: list(online(1)), wantErr: true},
		"a rerun before the switch replaces what the first run has registered": {
			before: list(online(knownToJava)), route: RouteToNactor, input: "\n",
			want: []string{"1 0s Java POST 10", "2 0s away"}, wantLeft: 1,
		},
		"a rerun after the switch leaves alone what has arrived": {
			before: list(disabled(online(knownToJava)), online(knownToJava+1)), after: []*naming.Instance{}, route: RouteToJava, input: "\n",
			overrides: [2]map[int]string{{knownToJava: "a"}, {knownToJava: "a"}},
			want:      []string{"1 0s warning", "2 0s away"},
		},
	} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, c.run) })
	}
}
