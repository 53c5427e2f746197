package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"nactor/internal/naming"
)

// operator registers and deregisters persistent instances, and tracks the state that the
// acknowledged writes guarantee.
type operator struct {
	w    *world
	rand *rand.Rand
	keys []naming.Key
	want map[instanceID]bool // whether the instance must exist; no entry after a failed write
}

// instanceID identifies a persistent instance.
type instanceID struct {
	key naming.Key
	ip  string
}

const (
	operatorServices  = 4
	operatorInstances = 6 // per service
)

func (w *world) newOperator() *operator {
	o := &operator{w: w, rand: rand.New(rand.NewPCG(w.seed, 500)), want: map[instanceID]bool{}}
	for i := range operatorServices {
		o.keys = append(o.keys, serviceKey(fmt.Sprintf("p%d", i)))
	}
	return o
}

// run makes a random write every few seconds until stop is closed.
func (o *operator) run(stop <-chan struct{}) {
	for {
		select {
		case <-time.After(time.Duration(1+o.rand.IntN(15)) * time.Second):
		case <-stop:
			return
		}
		nodes := o.w.serving()
		if len(nodes) == 0 {
			continue
		}
		id := instanceID{o.keys[o.rand.IntN(len(o.keys))], fmt.Sprintf("10.2.0.%d", 1+o.rand.IntN(operatorInstances))}
		in := instance(id.ip, false)
		var cmd naming.Command = naming.Register{Instance: in}
		exists := o.rand.IntN(3) > 0
		if !exists {
			cmd = naming.Deregister{Addr: in.Addr()}
		}
		n := nodes[o.rand.IntN(len(nodes))]
		if _, err := o.w.request(n, id.key, cmd); err != nil {
			delete(o.want, id)
			o.w.trace("operator %T %v %s at %s: %v", cmd, id.key.Name, id.ip, n.name, err)
			// The write may still be applied, and the next one must not overtake it.
			time.Sleep(maxApplyDelay)
			continue
		}
		o.w.trace("operator %T %s %s at %s", cmd, id.key.Name, id.ip, n.name)
		o.want[id] = exists
	}
}

// check compares every node with the acknowledged writes, after the operator has stopped.
func (o *operator) check() {
	for id, exists := range o.want {
		for _, n := range o.w.serving() {
			if listed := n.findInstance(id.key, id.ip, false) != nil; listed != exists {
				o.w.trace("VIOLATION I4: %s lists persistent %s %s: %v, acknowledged: %v", n.name, id.key.Name, id.ip, listed, exists)
				for _, n := range o.w.serving() {
					saved, _ := n.raft.Saved(id.key)
					o.w.trace("  %s; persisted: %s", n.describe(id.key), render(saved.View(naming.V2)))
				}
				o.w.t.Logf("trace of the instance:\n%s", o.w.linesWith(id.key.Name+" "+id.ip))
				o.w.t.Errorf("I4: %s lists persistent instance %s of %s: %v; want %v", n.name, id.ip, id.key.Name, listed, exists)
			}
		}
	}
	o.w.t.Logf("%d persistent instances checked against the acknowledged writes", len(o.want))
}
