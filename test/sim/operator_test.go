package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"nactor/internal/naming"
)

// operator makes persistent writes, one at a time, and checks that nodes show those that were acknowledged.
type operator struct {
	w      *world
	rand   *rand.Rand
	keys   []naming.Key
	serial int // of the last write. It is the value written, so no two writes look alike

	mu      sync.Mutex
	history map[subject][]*effect
}

// subject is a persistent instance or, without an IP address, the metadata of a service.
type subject struct {
	key naming.Key
	ip  string
}

// effect is what a write does to a subject.
type effect struct {
	action action
	serial int
	acked  time.Time // never if the write has failed, in which case it may still have been applied
}

type action string

const (
	register      action = "registration"
	override      action = "override"
	deregister    action = "deregistration"
	updateService action = "service update"
	deleteService action = "service deletion"
)

const (
	operatorServices = 4
	serialKey        = "serial" // in the metadata of a service
)

// operatorIPs are the instances of each service.
var operatorIPs = []string{"10.2.0.1", "10.2.0.2", "10.2.0.3"}

func (w *world) newOperator() *operator {
	o := &operator{w: w, rand: rand.New(rand.NewPCG(w.seed, 500)), history: map[subject][]*effect{}}
	for i := range operatorServices {
		o.keys = append(o.keys, serviceKey(fmt.Sprintf("p%d", i)))
	}
	w.operator.Store(o)
	return o
}

// run makes a random change every few seconds until stop is closed.
func (o *operator) run(stop <-chan struct{}) {
	for {
		select {
		case <-time.After(time.Duration(1+o.rand.IntN(6000)) * time.Millisecond):
		case <-stop:
			return
		}
		s := subject{o.keys[o.rand.IntN(len(o.keys))], operatorIPs[o.rand.IntN(len(operatorIPs))]}
		switch choice := o.rand.IntN(10); {
		case choice == 0:
			o.emptyAndDelete(s.key)
		case choice == 1:
			o.write(deregister, s)
		case choice == 2, !o.registered(s):
			o.write(register, s)
		case choice <= 4:
			o.write(updateService, subject{key: s.key})
		default:
			o.write(override, s)
		}
	}
}

// registered reports whether an instance is sure to exist.
func (o *operator) registered(s subject) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	effects := o.history[s]
	if len(effects) == 0 {
		return false
	}
	last := effects[len(effects)-1]
	return last.action == override || (last.action == register && last.acked != never)
}

// emptyAndDelete deletes a service. In 2.0 it has to be empty for that.
func (o *operator) emptyAndDelete(key naming.Key) {
	all := []subject{{key: key}}
	for _, ip := range operatorIPs {
		if !o.write(deregister, subject{key, ip}) {
			return
		}
		all = append(all, subject{key, ip})
	}
	o.write(deleteService, all...)
}

// write sends the command for the first subject to a random node, and reports whether it was acknowledged.
func (o *operator) write(a action, affected ...subject) bool {
	pick, nodes := o.rand.Int(), o.w.serving()
	if len(nodes) == 0 {
		return false
	}
	o.serial++
	e := &effect{action: a, serial: o.serial, acked: never}
	o.mu.Lock()
	for _, s := range affected {
		o.history[s] = append(o.history[s], e)
	}
	o.mu.Unlock()

	n, s := nodes[pick%len(nodes)], affected[0]
	_, err := o.w.request(n, s.key, e.command(s))
	o.w.trace("operator: %s %d of %s %s at %s, error: %v", a, e.serial, s.key.Name, s.ip, n.name, err)
	if err != nil {
		time.Sleep(maxApplyDelay) // the next write must not overtake it
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	e.acked = time.Now()
	return true
}

func (e *effect) command(s subject) naming.Command {
	in := instance(s.ip, false)
	in.Weight = float64(e.serial)
	switch e.action {
	case register:
		return naming.Register{Instance: in}
	case override:
		return naming.Update{Addr: in.Addr(), Override: naming.Override{Weight: in.Weight, Enabled: false}}
	case deregister:
		return naming.Deregister{Addr: in.Addr()}
	case updateService:
		return naming.UpdateService{Meta: naming.ServiceMeta{Metadata: naming.MetadataOf(map[string]string{serialKey: strconv.Itoa(e.serial)})}}
	}
	return naming.RemoveService{}
}

// shownBy reports whether a view, which may be nil, has the subject as this effect leaves it.
func (e *effect) shownBy(v *naming.View, s subject) bool {
	if v == nil {
		return e.action == deregister || e.action == deleteService
	}
	if s.ip == "" {
		if v.Meta == nil {
			return e.action == deleteService
		}
		serial, _ := v.Meta.Metadata.Get(serialKey)
		return serial == strconv.Itoa(e.serial)
	}
	addr := instance(s.ip, false).Addr()
	in := v.FindClient(addr.IP, addr.Port, false)
	switch e.action {
	case register: // an earlier override may still apply
		return in != nil && in.Base().Weight == float64(e.serial)
	case override:
		return in != nil && in.Weight == float64(e.serial) && !in.Enabled
	case deregister:
		return in == nil
	}
	return in == nil && v.Overrides[addr] == nil
}

// checkNode checks that a node shows each write that was acknowledged before a time, or a later one.
func (o *operator) checkNode(n *node, before time.Time, rule string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for s, effects := range o.history {
		v := n.Views.View(s.key)
		for i := len(effects) - 1; i >= 0 && !effects[i].shownBy(v, s); i-- {
			if e := effects[i]; e.acked.Before(before) {
				saved, _ := n.raft.Saved(s.key)
				o.w.violation("%s: %s lacks %s %d of %s %s, which was acknowledged at %.3f s\nit lists %s\nit has stored %s",
					rule, n.name, e.action, e.serial, s.key.Name, s.ip, o.w.seconds(e.acked), contents(v), contents(saved.View(naming.V2)))
				break
			}
		}
	}
}

// checkStarted checks a node as it first becomes ready. o may be nil.
func (o *operator) checkStarted(n *node) {
	if o != nil {
		o.checkNode(n, n.startedAt, "a node is ready without a persistent write from before its start")
	}
}

// check checks all nodes of a cluster that has recovered from its faults.
func (o *operator) check() {
	before := time.Now()
	time.Sleep(visibilityLimit)
	for _, n := range o.w.serving() {
		o.checkNode(n, before, "an acknowledged persistent write is not listed")
	}
}
