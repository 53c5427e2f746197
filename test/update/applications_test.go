//go:build ci || full

package update

import (
	"fmt"
	"time"

	"nactor/test/harness/pushtest"
)

const (
	goSDK = "go-2.3.2"
	// reconnectLimit is how soon a subscriber is up to date after its node has been replaced.
	reconnectLimit = 5 * time.Second
)

// applications are providers and subscribers with 2.x clients that know all nodes. Some providers
// never leave, so an empty list always violates a rule.
type applications struct {
	*pushtest.Run
	c           *cluster
	subscribers []string
	providers   int
	// These providers leave during the next upgrade or rollback.
	dies, deregisters *pushtest.Provider
}

func startApplications(c *cluster) *applications {
	c.t.Helper()
	a := &applications{Run: pushtest.Start(c.t, 12, c.endpoints), c: c}
	for i := range c.nodes { // each picks its node at random
		a.provider("steady")
		a.subscribers = append(a.subscribers, fmt.Sprint("subscriber ", i))
	}
	for _, name := range a.subscribers {
		a.Subscribe(name, c.connect(goSDK))
	}
	a.AwaitCurrent()
	return a
}

// provider starts a provider with one instance.
func (a *applications) provider(role string) *pushtest.Provider {
	a.c.t.Helper()
	a.providers++
	return a.Provider(fmt.Sprint(role, " ", a.providers), a.c.connect(goSDK)).Publish(pushtest.Instance{Port: 8000})
}

// during calls restart, which replaces node i, and lets providers come and go around it.
func (a *applications) during(i int, restart func()) {
	a.c.t.Helper()
	if i == 0 {
		a.dies, a.deregisters = a.provider("dying"), a.provider("deregistering")
	}
	a.Logf("node %d is replaced", i)
	reconnected := a.Delay(reconnectLimit, a.subscribers...)
	restart()
	reconnected()
	switch i {
	case 0:
		// These have never reconnected, so the mixed cluster must remove them at once.
		dies, deregisters := a.provider("briefly alive"), a.provider("briefly registered")
		dies.Kill()
		deregisters.Deregister()
		a.replaceInstances()
	case 1:
		// These were probably asked to reconnect, and their last node may still be replaced.
		a.dies.MayLinger(pushtest.AfterReset)
		a.dies.Kill()
		a.deregisters.MayLinger(pushtest.AfterReset)
		a.deregisters.Deregister()
	}
}

// replaceInstances checks that a mixed cluster replaces instances in one step. The provider stays,
// so its batch must remain whole while the other nodes are replaced.
func (a *applications) replaceInstances() {
	a.c.t.Helper()
	p := a.provider("replacing") // a new one: no earlier connection has left anything behind
	p.AwaitCurrent()
	p.Publish(pushtest.Instance{Port: 8001}).AwaitCurrent()
	p.Publish(pushtest.Instance{Port: 8002, Protocol: "dubbo"}, pushtest.Instance{Port: 8002, Protocol: "tri"}, pushtest.Instance{Port: 8003}).AwaitCurrent()
}
