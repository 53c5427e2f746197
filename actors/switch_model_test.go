package actors_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorstest"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/test/harness/randtest"
	"nactor/test/harness/tier"
)

// Three nodes get random requests in 1.x mode, switch, go on, and downgrade, twice. The oracle is
// what clients and operators were shown, never a conversion between the data models:
//
//   - A switch changes nothing but the instances that the vote has named.
//   - A downgrade changes nothing but lists those again, unless a client has ended them since.
//   - A heartbeat changes no persistent instance.
//   - All nodes show the same, also after one has lost its ephemeral instances, and under a new owner.
func TestSwitchModel(t *testing.T) {
	if tier.Race { // the detector crashes if two threads fire timers of one bubble at once: go.dev/issue/78156
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	runs := tier.Pick(15, 40, 200)
	seeds, coverage := randtest.New(t), map[string]int{}
	for run := 0; run < runs && !t.Failed(); run++ {
		random := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		synctest.Test(t, func(t *testing.T) {
			m := &switchModel{t: t, rand: random, coverage: coverage, explicit: map[naming.Addr]bool{}, disabled: map[naming.Addr]bool{}, hidden: shown{}}
			m.all = startNodes(t, func(string, string, proto.Message) bool { return false }, modelNodes...)
			m.setMode(naming.V1)
			m.changeOwner()
			for range 2 {
				m.requests(5 + random.IntN(25))
				m.upgrade()
				m.requests(random.IntN(20))
				m.downgrade()
			}
		})
	}
	for _, kind := range []string{
		"lossless switch", "ephemeral shown again", "persistent shown again", "hidden ended", "hidden registered", "persistent heartbeat",
	} {
		if coverage[kind] == 0 && !t.Failed() {
			t.Errorf("no run had this case: %s", kind)
		}
	}
}

var modelNodes = []string{"a", "b", "c"}

// instanceID is the identity of an instance in 1.x.
type instanceID struct {
	naming.Addr
	ephemeral bool
}

func (id instanceID) sameIn2(o instanceID) bool {
	return id.IP == o.IP && id.Port == o.Port && id.ephemeral == o.ephemeral
}

// shown has the fields of each instance in a response.
type shown map[instanceID]string

func (s shown) String() string {
	var lines []string
	for id, fields := range s {
		lines = append(lines, fmt.Sprintf("\n  %v %s", id, fields))
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

type switchModel struct {
	t        *testing.T
	rand     *rand.Rand
	all      nodes
	mode     naming.DataModel
	trace    []string
	coverage map[string]int

	catalog, list shown                // what operators and clients were shown last
	hidden        shown                // what the switch has taken from the catalog; "" if edited since
	explicit      map[naming.Addr]bool // addresses at which a client has registered an ephemeral instance
	disabled      map[naming.Addr]bool // addresses that an operator has ever taken offline
}

func (m *switchModel) fail(format string, args ...any) {
	m.t.Helper()
	m.t.Fatalf("%s\n\n%s\ncatalog:%v\nhidden:%v", strings.Join(m.trace, "\n"), fmt.Sprintf(format, args...), m.catalog, m.hidden)
}

func pick[T any](m *switchModel, from ...T) T { return from[m.rand.IntN(len(from))] }

// observe reads the catalog and the instance list from all nodes, which must agree.
func (m *switchModel) observe() {
	time.Sleep(50 * time.Millisecond) // enough for replication; no run of requests reaches the heartbeat timeout
	for i, id := range modelNodes {
		catalog, list := m.read(m.all[id])
		if i > 0 && (!maps.Equal(catalog, m.catalog) || !maps.Equal(list, m.list)) {
			m.fail("node %s shows something else:%v", id, catalog)
		}
		m.catalog, m.list = catalog, list
		if got, want := versions(m.all[id]), versions(m.all["a"]); got != want { // anti-entropy would never end
			m.fail("node %s has %s, and node a %s", id, got, want)
		}
	}
}

// versions formats the registrations that a node has, hidden or not.
func versions(n *actorstest.Node) (text string) {
	for _, in := range cmp.Or(n.Views.View(key), &naming.View{}).All() {
		text += fmt.Sprint(in.Addr(), in.Version)
	}
	return text
}

func (m *switchModel) read(n *actorstest.Node) (catalog, list shown) {
	catalog, list = shown{}, shown{}
	v := n.Views.View(key)
	if v == nil {
		return catalog, list
	}
	for _, in := range v.Instances {
		catalog[instanceID{in.Addr(), in.Ephemeral}] = fmt.Sprint(in.Weight, in.Enabled, in.Healthy, in.Metadata)
	}
	render := map[naming.DataModel]func([]byte, naming.Key, *naming.View, wire.Query) []byte{naming.V1: wire.AppendListV1, naming.V2: wire.AppendList}
	var response struct{ Hosts []wire.Instance }
	if err := json.Unmarshal(render[m.mode](nil, key, v, wire.Query{}), &response); err != nil {
		m.fail("invalid list: %v", err)
	}
	for _, h := range response.Hosts { // without health: the protect threshold differs by design
		list[instanceID{h.ToNaming().Addr(), h.Ephemeral}] = fmt.Sprint(h.Weight, h.Metadata)
	}
	return catalog, list
}

func (m *switchModel) setMode(mode naming.DataModel) {
	m.trace, m.mode = append(m.trace, "serve "+mode.String()), mode
	for _, n := range m.all {
		n.Host.SetLayout(naming.Layout{Serves: mode, DoubleWrite: true})
	}
	m.observe()
}

func (m *switchModel) upgrade() {
	catalog, list := m.catalog, m.list
	for _, t := range m.all[pick(m, modelNodes...)].Host.Twins() { // what the vote names, and an operator accepts
		for _, in := range t.Hidden {
			id := instanceID{in.Addr(), in.Ephemeral}
			m.hidden[id] = catalog[id]
			delete(catalog, id)
		}
	}
	m.setMode(naming.V2)
	if !maps.Equal(m.catalog, catalog) {
		m.fail("the switch has changed what the vote did not name; want:%v", catalog)
	}
	m.checkList(list)
	if len(m.hidden) == 0 {
		m.coverage["lossless switch"]++
	}
}

// checkList checks that clients get what they got before, at all addresses without a hidden instance.
func (m *switchModel) checkList(before shown) {
	after := maps.Clone(m.list)
	for id := range m.hidden {
		for _, s := range []shown{before, after} {
			delete(s, instanceID{id.Addr, true})
			delete(s, instanceID{id.Addr, false})
		}
	}
	if !maps.Equal(before, after) {
		m.fail("clients got:%v\nand now get:%v", before, after)
	}
}

func (m *switchModel) downgrade() {
	want, list := m.catalog, m.list
	m.setMode(naming.V1)
	for id, fields := range m.hidden {
		if want[id] = fields; fields == "" {
			want[id] = cmp.Or(m.catalog[id], "anything")
		}
		m.coverage[map[bool]string{true: "ephemeral", false: "persistent"}[id.ephemeral]+" shown again"]++
	}
	if !maps.Equal(m.catalog, want) {
		m.fail("after the downgrade, want:%v", want)
	}
	m.checkList(list)
	clear(m.hidden)
}

// requests sends random requests, and lets time pass.
func (m *switchModel) requests(n int) {
	for range n {
		switch m.rand.IntN(25) {
		case 0:
			m.idle()
		case 1:
			m.changeOwner()
		default:
			m.request(m.command())
		}
		for id := range m.catalog {
			for o := range m.catalog {
				if m.mode == naming.V2 && id != o && id.sameIn2(o) {
					m.fail("2.0 lists both %v and %v", id, o)
				}
			}
		}
	}
}

func (m *switchModel) command() naming.Command {
	addr := naming.Addr{IP: pick(m, "127.0.0.1", "127.0.0.2"), Port: pick(m, 80, 80, 81), Cluster: pick(m, "DEFAULT", "A", "B")}
	ephemeral, weight, enabled := pick(m, true, true, false), pick(m, 0, 0.001, 1, 5), pick(m, true, true, false)
	metadata := naming.MetadataOf(pick(m, nil, map[string]string{"zone": "a"}, map[string]string{"zone": "b", "k": "v"}))
	in := &naming.Instance{
		IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster, Weight: weight, Enabled: true, Healthy: true, Ephemeral: ephemeral, Metadata: metadata,
	}
	switch n := m.rand.IntN(40); {
	case n < 16:
		in.Enabled = enabled
		return naming.Register{Instance: in}
	case n < 21:
		in.Ephemeral = ephemeral || pick(m, true, false)
		return naming.Beat{Addr: addr, Instance: in}
	case n < 23:
		return naming.Beat{Addr: addr}
	case n < 29:
		return naming.Deregister{Addr: addr, Ephemeral: ephemeral}
	case n < 32:
		return naming.Update{Addr: addr, Ephemeral: ephemeral, Override: naming.Override{Weight: weight, Enabled: enabled, Metadata: metadata}}
	case n < 34:
		return naming.Patch{Addr: addr, Enabled: &enabled}
	case n < 35:
		return naming.EditMetadata{Remove: enabled, Metadata: metadata, Targets: []naming.Addr{addr}}
	case n < 37:
		return naming.SetHealth{Addr: addr, Healthy: enabled, Probe: true}
	case n < 38:
		return naming.UpdateService{Meta: naming.ServiceMeta{ProtectThreshold: pick(m, 0, 0.5)}}
	case n < 39:
		return naming.UpdateCluster{Cluster: naming.ClusterMeta{Name: addr.Cluster, Checker: naming.HealthChecker{Type: pick(m, "TCP", "NONE")}}}
	}
	return naming.RemoveService{}
}

// noise matches the fields of an instance that a request does not set.
var noise = regexp.MustCompile(`"(ID|Unsaved|Late|Precedence|Ordinal|EditedOffline)":[^,]*,|,"Registered":.*`)

// request sends a command through any node, and checks what it may change.
func (m *switchModel) request(cmd naming.Command) {
	text, _ := json.Marshal(cmd)
	m.trace = append(m.trace, fmt.Sprintf("%T %s", cmd, noise.ReplaceAll(text, nil)))
	catalog, list := m.catalog, m.list
	_, err := m.all[pick(m, modelNodes...)].Do(m.t.Context(), key, cmd)
	if m.observe(); err != nil {
		if !maps.Equal(catalog, m.catalog) {
			m.fail("a rejected request (%v) has changed:%v", err, catalog)
		}
		return
	}
	switch c := cmd.(type) {
	case naming.Register:
		registered := instanceID{c.Instance.Addr(), c.Instance.Ephemeral}
		m.explicit[registered.Addr] = m.explicit[registered.Addr] || registered.ephemeral
		m.checkRegistration(registered, c.Instance.Enabled, catalog)
	case naming.Deregister:
		gone := instanceID{c.Addr, c.Ephemeral}
		m.endHidden(gone)
		for id := range m.catalog {
			if id == gone || m.mode == naming.V2 && id.sameIn2(gone) {
				m.fail("%v is still listed", id)
			}
		}
	case naming.Beat:
		m.checkHeartbeat(c.Addr, catalog, list)
	case naming.Update:
		m.disabled[c.Addr] = m.disabled[c.Addr] || !c.Override.Enabled
		m.edited(c.Addr)
	case naming.Patch:
		if *c.Enabled && m.disabled[c.Addr] {
			m.broughtOnline(c.Addr, catalog)
		}
		m.disabled[c.Addr] = m.disabled[c.Addr] || !*c.Enabled
		m.edited(c.Addr)
	case naming.SetHealth:
		m.edited(c.Addr)
	case naming.EditMetadata:
		m.edited(c.Targets[0])
	}
}

// checkRegistration checks that a registration is listed. In 2.0, a new cluster replaces all at its
// ip:port, and a known one replaces none.
func (m *switchModel) checkRegistration(registered instanceID, enabled bool, catalog shown) {
	_, wasHidden := m.hidden[registered]
	if !wasHidden && catalog[registered] == "" {
		m.endHidden(registered)
	} else {
		if wasHidden {
			m.coverage["hidden registered"]++
		}
		maps.Copy(m.hidden, catalog)
		m.hidden[registered] = ""
		maps.DeleteFunc(m.hidden, func(id instanceID, _ string) bool { return m.catalog[id] != "" })
	}
	if _, hidden := m.hidden[registered]; m.catalog[registered] == "" && (enabled || !hidden || m.mode == naming.V1) {
		m.fail("%v is not listed", registered)
	}
}

// broughtOnline records the twin that an instance displaces when its offline edit from 1.x is undone.
// A downgrade must list that twin unchanged.
func (m *switchModel) broughtOnline(addr naming.Addr, catalog shown) {
	for twin, fields := range catalog {
		online := instanceID{addr, twin.ephemeral}
		_, wasHidden := m.hidden[online]
		if wasHidden && twin.sameIn2(online) && m.catalog[online] != "" {
			delete(m.hidden, online)
			m.hidden[twin] = fields
		}
	}
}

func (m *switchModel) endHidden(at instanceID) {
	for id := range m.hidden {
		if id.sameIn2(at) {
			delete(m.hidden, id)
			m.coverage["hidden ended"]++
		}
	}
}

func (m *switchModel) edited(addr naming.Addr) {
	for id := range m.hidden {
		if id.Addr == addr {
			m.hidden[id] = ""
		}
	}
}

// checkHeartbeat checks that clients see the persistent instance at an address as if no heartbeat had
// ever named it. An ephemeral one that a client has registered there is another matter.
func (m *switchModel) checkHeartbeat(addr naming.Addr, catalog, list shown) {
	persistent := instanceID{addr, false}
	for id := range catalog {
		if m.mode == naming.V2 && id.sameIn2(persistent) && len(m.catalog) > len(catalog) {
			m.fail("a heartbeat has registered the ip:port of %v again", id)
		}
	}
	if catalog[persistent] == "" || m.explicit[addr] {
		return
	}
	m.coverage["persistent heartbeat"]++
	online := strings.Fields(catalog[persistent])[1] == "true"
	if _, listed := m.list[persistent]; listed != online || m.list[persistent] != list[persistent] || m.list[instanceID{addr, true}] != "" {
		m.fail("after a heartbeat of %v, clients get:%v", persistent, m.list)
	}
}

// idle lets the delete timeout pass while some ephemeral instances send no heartbeats.
func (m *switchModel) idle() {
	want := maps.Clone(m.catalog)
	maps.Copy(want, m.hidden)
	var alive []naming.Addr
	for _, id := range slices.SortedFunc(maps.Keys(want), func(a, b instanceID) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) {
		if id.ephemeral && m.rand.IntN(3) == 0 {
			delete(want, id)
		} else if id.ephemeral {
			alive = append(alive, id.Addr)
		}
	}
	m.trace = append(m.trace, fmt.Sprint("40 s pass with heartbeats of ", alive))
	for range 8 {
		for _, addr := range alive {
			if r, err := m.all[pick(m, modelNodes...)].Do(m.t.Context(), key, naming.Beat{Addr: addr}); err != nil || !r.Known {
				m.fail("the heartbeat of %v: %+v, %v", addr, r, err)
			}
		}
		time.Sleep(5 * time.Second)
	}
	m.observe()
	for id, fields := range m.catalog { // a twin takes the place of one that has expired
		if was, ok := want[id]; !ok || was != "" && was != fields {
			m.fail("%v is listed as %s; want:%v", id, fields, want)
		}
		delete(want, id)
	}
	for id := range want {
		if _, wasHidden := m.hidden[id]; !wasHidden || !slices.ContainsFunc(slices.Collect(maps.Keys(m.catalog)), id.sameIn2) {
			m.fail("%v is missing", id)
		}
	}
	m.hidden = want
}

// changeOwner moves the service to any node, and has another one sync its ephemeral instances again,
// as after a restart.
func (m *switchModel) changeOwner() {
	ids := slices.Clone(modelNodes)
	m.rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	m.trace = append(m.trace, fmt.Sprintf("%s owns the service, %s restarts", ids[0], ids[2]))
	catalog := m.catalog
	m.all.setTopology(ids[0], ids[0], ids[1])
	m.all.setTopology(ids[0], ids[2])
	time.Sleep(100 * time.Millisecond)
	m.all[ids[2]].Views.Clear()
	m.all[ids[2]].Views.Resume()
	m.all.setTopology(ids[0], ids...)
	time.Sleep(time.Second)
	if m.observe(); !maps.Equal(catalog, m.catalog) {
		m.fail("before the change of owner:%v", catalog)
	}
}
