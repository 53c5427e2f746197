package loadtest

import (
	"fmt"
	"time"

	"nactor/internal/naming"
	"nactor/test/harness/clienttest"
)

// sdk is an official client. The history models it as a node with a negative ID, and its pushes as
// reads. The load does not know which real node receives its writes.
type sdk struct {
	*clienttest.Client
	id int
	// calls limits concurrent calls. Java nodes that receive hundreds at once forward them to each
	// other until they run out of threads.
	calls chan struct{}
}

const (
	// subscriptions is how many services an official client subscribes to, besides those that churn.
	subscriptions = 20
	// changeEvery is the minimum interval between two changes of a service. After a membership
	// change two Java nodes may both own it, and would overwrite each other's more frequent
	// changes.
	changeEvery = 5 * time.Second
	// pushLag is how old the content of a push may be when it arrives.
	pushLag = MaxStall
	// noNode is the node ID recorded for writes of official clients.
	noNode = -1
)

func (l *Load) startSDKs() {
	for i, c := range l.Clients {
		l.sdks = append(l.sdks, &sdk{c, noNode - 1 - i, make(chan struct{}, 4)})
	}
	for s := range l.ClientServices {
		c, service := l.sdks[s%len(l.sdks)], l.newService()
		for range l.ClientInstances / l.ClientServices {
			l.spawn(func(func()) { l.sdkRegister(c, service) })
		}
	}
	if !l.ClientChurn {
		return
	}
	for _, c := range l.sdks {
		service := l.newService()
		l.wg.Go(func() { l.churn(c, service) })
	}
}

func (l *Load) newService() int {
	l.listed = append(l.listed, len(l.listed))
	return len(l.listed) - 1
}

// sdkRegister registers a new instance. It returns nil if the load stops first.
func (l *Load) sdkRegister(c *sdk, service int) *Instance {
	in := l.history.NewInstance(service, false)
	in.mu.Lock()
	in.managed = true
	in.mu.Unlock()
	for !l.sdkWrite(c, in, Register, Acked) {
		if !l.Sleep(time.Second) {
			return nil
		}
	}
	l.registered.Store(in, true)
	return in
}

// churn registers and deregisters one instance after the other.
func (l *Load) churn(c *sdk, service int) {
	for {
		in := l.sdkRegister(c, service)
		if in == nil || !l.Sleep(changeEvery) {
			return
		}
		// Deregister twice, and rely only on the second: a heartbeat that the client sends just
		// after the first registers the instance again.
		l.registered.Delete(in)
		l.sdkWrite(c, in, Deregister, maybe)
		if !l.Sleep(changeEvery) {
			return
		}
		l.sdkWrite(c, in, Deregister, Acked)
	}
}

// sdkWrite is [Load.write] through an official client. A success is recorded as the given outcome.
func (l *Load) sdkWrite(c *sdk, in *Instance, op Operation, success Outcome) bool {
	err := l.sdkSend(c, in, op, success, clienttest.Args{
		Op: op.String(), Service: ServiceName(in.Service), IP: Address(in.ID, false), Port: in.port,
		Cluster: naming.DefaultCluster, Weight: 1, Enabled: true, Healthy: true, Ephemeral: true,
	})
	l.reportFailure(in, op, err)
	return err == nil
}

func (l *Load) sdkSend(c *sdk, in *Instance, op Operation, success Outcome, args clienttest.Args) error {
	c.calls <- struct{}{}
	defer func() { <-c.calls }()
	_, err := l.history.record(in, op, noNode, func() (Outcome, error) {
		if _, err := c.Do(args); err != nil {
			return maybe, fmt.Errorf("%s: %w", c.SDK.Name, err)
		}
		return success, nil
	})
	return err
}

// subscribe subscribes a client to services and records its pushes.
func (l *Load) subscribe(c *sdk) {
	services := map[string]int{}
	for _, s := range l.listed {
		if churns := s >= l.AllServices()+l.ClientServices; !isConfig(s) && (s < subscriptions || churns) {
			services[ServiceName(s)] = s
			c.Must(clienttest.Args{Op: "subscribe", Service: ServiceName(s)})
		}
	}
	l.wg.Go(func() {
		for {
			select {
			case p := <-c.Pushes:
				service, ok := services[p.Service]
				if !ok {
					l.t.Errorf("%s got a push of %q without a subscription", c.SDK.Name, p.Service)
					continue
				}
				at := p.At.Sub(l.history.began) + time.Millisecond // clients round down
				r := read{node: c.id, source: Push, service: service, call: at - pushLag, ret: at}
				for _, h := range p.Hosts {
					r.listed = append(r.listed, ListedInstance{ID: idOf(h.IP), healthy: h.Healthy})
				}
				l.history.addRead(r)
			case <-l.stop:
				return
			}
		}
	})
}
