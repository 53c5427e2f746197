package admission

import (
	"errors"
	"testing"
	"time"
)

// connect opens connections until they hold a share of the limit.
func (n *node) connect(t *testing.T, share float64) (all []*Holding) {
	for i := 0; n.own().Connections < share; i++ {
		h, err := n.ConnectClient(nthAddr(i), true)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, h)
	}
	return all
}

func TestConnectionsCountWhereNothingElseHasRoom(t *testing.T) {
	for _, tt := range []struct {
		name                   string
		own                    Report
		peers                  []Report
		registers, subscribers bool
	}{
		{"a peer is short because of its connections", Report{Usage: 0.2}, []Report{{Usage: 0.75, Connections: 0.6}}, true, true},
		{"a peer is really full", Report{Usage: 0.2}, []Report{{Usage: 0.83, Connections: 0.7}}, false, true},
		{"the registry fills a small peer", Report{Usage: 0.2}, []Report{{Usage: 0.74, Connections: 0.04}}, false, true},
		{"short beside an empty node", Report{Usage: 0.75, Connections: 0.6}, []Report{{Usage: 0.75, Connections: 0.6}, {Room: 1}}, true, true},
		{"really full beside an empty node", Report{Usage: 0.83, Connections: 0.7}, []Report{{Room: 1}}, false, false},
		{"the registry fills this node", Report{Usage: 0.74, Connections: 0.04}, []Report{{Room: 1}}, false, false},
		{"short beside an unready node", Report{Usage: 0.75, Connections: 0.6}, []Report{{}}, false, false},
		{"all are short", Report{Usage: 0.7, Connections: 0.6}, []Report{{Usage: 0.7, Connections: 0.6}}, false, false},
		{"standalone", Report{Usage: 0.7, Connections: 0.6}, nil, false, false},
	} {
		n := newNode()
		h := n.connect(t, tt.own.Connections+0.001)[0]
		n.peers = tt.peers
		n.collect(tt.own.Usage)
		registered, published := n.Register(light, 1) == nil, h.Publish(1, func() bool { return false }) == nil
		if subscribed := h.Subscribe(1) == nil; registered != tt.registers || published != tt.registers || subscribed != tt.subscribers {
			t.Errorf("%s: registered %t, published %t, subscribed %t", tt.name, registered, published, subscribed)
		}
	}
}

func TestClientsAreAdmittedWhileAnotherNodeHasRoom(t *testing.T) {
	for _, tt := range []struct {
		usage float64
		room  int
		want  bool
	}{{0.68, 1, true}, {0.68, 0, false}, {0.75, 1, false}} {
		n := newNode()
		n.peers = []Report{{Room: tt.room}}
		n.collect(tt.usage)
		if _, err := n.ConnectClient(light, false); tt.want != (err == nil) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

func TestSurplus(t *testing.T) {
	const plenty = 1 << 20
	clientsIn := func(share float64) int { return int(ClientsIn(int64(share * testLimit))) }
	for _, tt := range []struct {
		name  string
		usage float64
		peers []Report
		want  int
	}{
		{"not short", 0.44, []Report{{Room: plenty}}, 0},
		{"beside an empty node", 0.55, []Report{{Usage: 0.6}, {Room: plenty}}, clientsIn(0.1)},
		{"beside a slightly emptier one", 0.55, []Report{{Usage: 0.48, Room: plenty}}, clientsIn(0.02)},
		{"balanced", 0.49, []Report{{Usage: 0.46, Room: plenty}}, 0},
		{"the registry makes the difference", 0.6, []Report{{Usage: 0.45, Connections: 0.28, Room: plenty}}, 0},
		{"beside a small one", 0.7, []Report{{Room: 10 * roomParts}}, 10},
		{"beside one that is unready", 0.7, []Report{{}}, 0},
		{"standalone", 0.7, nil, 0},
	} {
		n := newNode()
		n.connect(t, 0.3)
		n.peers = tt.peers
		if n.collect(tt.usage); n.Surplus() != tt.want {
			t.Errorf("%s: %d clients, want %d", tt.name, n.Surplus(), tt.want)
		}
	}
}

// The next garbage collection would come after the node has shed everyone.
func TestSurplusFallsAsClientsLeave(t *testing.T) {
	n := newNode()
	n.peers = []Report{{Room: 1 << 20}}
	clients := n.connect(t, 0.5)
	n.collect(0.6)
	for _, h := range clients[:len(clients)/3] {
		h.Close()
	}
	if n.Surplus() != 0 {
		t.Errorf("a surplus of %d is left", n.Surplus())
	}
}

func TestReport(t *testing.T) {
	n := newNode()
	clients := n.connect(t, 0.25)
	if err := clients[0].Publish(testLimit/10, nil); err != nil {
		t.Fatal(err)
	}
	n.SetVacancies(1 << 20)
	n.collect(0.375)
	if r := n.sent; r.Usage != 0.375 || r.Connections > 0.26 || r.Connections < 0.25 || int64(r.Room) != ClientsIn(testLimit/8) {
		t.Errorf("it reports %+v", r)
	}
	for _, h := range clients {
		h.Close()
	}
	n.SetVacancies(3)
	n.SetLimit(2 * testLimit)
	if n.collect(0.375); n.sent != (Report{Room: 3}) || n.Status().MemoryConnections != 0 {
		t.Errorf("with twice the memory and no clients, it reports %+v and %+v", n.sent, n.Status())
	}
}

func TestMovedClientMayReturnOnce(t *testing.T) {
	n := newNode()
	old := n.connect(t, 0.0001)[0]
	start := func(h *Holding) error {
		return errors.Join(h.Subscribe(1<<20), h.Publish(1<<20, func() bool { return true }))
	}
	if err := start(old); err != nil {
		t.Fatal(err)
	}
	n.collect(0.9)
	old.ExpectReturn()
	if h, err := n.ConnectClient(old.addr, false); err != nil || start(h) != nil {
		t.Errorf("it does not get all that it had before its old connection has closed: %v", err)
	}
	n.collect(0.7)
	old.Close()
	if _, err := n.ConnectClient(old.addr, false); err == nil {
		t.Error("its address has gained a connection")
	}
}

func TestMovedClientKeepsItsInstancesBesideAFullNode(t *testing.T) {
	n := newNode()
	n.peers = []Report{{Usage: 0.9}}
	n.collect(0.1)
	if h := n.connect(t, 0.0001)[0]; h.Publish(1, func() bool { return true }) != nil || h.Publish(1, func() bool { return false }) == nil {
		t.Error("it must be able to publish what is listed, and only that")
	}
}

func TestHasRoomFor(t *testing.T) {
	n := newNode()
	if n.collect(0.68); n.Register(light, 1) != nil || n.HasRoomFor(light) {
		t.Error("just below the end of the band, a request must be admitted, but none be asked for")
	}
	if n.collect(0.6); !n.HasRoomFor(light) {
		t.Error("there is no room for a light client")
	}
	n.episodes[CPU].lastOverload = time.Now()
	if n.HasRoomFor(light) {
		t.Error("there is room while the CPU is short")
	}
}
