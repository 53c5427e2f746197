//go:build (ci || full) && linux

package faults

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/valyala/fastjson"

	"nactor/test/harness/loadtest"
	"nactor/test/harness/proctest"
)

// tally holds the counts that clients expect.
type tally struct {
	services, instances, ephemeral int
	indeterminate                  int // persistent instances that may or may not exist
}

func (u *upgrade) tally() (k tally) {
	services := map[int]bool{}
	for _, i := range u.load.Registered() {
		services[i.Service] = true
		k.instances++
		if !i.Persistent {
			k.ephemeral++
		}
	}
	k.services = len(services)
	for _, in := range u.history.All() {
		if u.history.Indeterminate(in) {
			k.indeterminate++
		}
	}
	return k
}

// matches reports whether n equals expected, allowing for indeterminate instances.
func (k tally) matches(n, expected int) bool {
	return n >= expected-k.indeterminate && n <= expected+k.indeterminate
}

// compare suspends changes and checks that both data models are equal on all nodes and match what
// clients expect.
func (u *upgrade) compare() {
	u.t.Helper()
	resume := u.load.Quiet(u.t)
	defer resume()
	doubleWrite := true
	took := proctest.Eventually(u.t, convergeTimeout, "the data models are equal and match what clients expect", func() error {
		want := u.tally()
		owned := 0
		for _, n := range u.newNodes() {
			c, err := n.api.metrics()
			if err != nil {
				return err
			}
			if err := u.checkMetrics(c, want); err != nil {
				return fmt.Errorf("%v: %w: %+v, clients expect %+v", n, err, c, want)
			}
			owned += c.OwnInstances1
			doubleWrite = c.DoubleWrite
			x, err := n.api.explain()
			if err != nil {
				return err
			}
			if err := x.checkConsistent(); err != nil {
				return fmt.Errorf("%v: %w", n, err)
			}
		}
		if !u.anyOld() && doubleWrite && !want.matches(owned, want.instances) {
			return fmt.Errorf("all nodes own %d instances of %d", owned, want.instances)
		}
		return nil
	})
	u.t.Logf("%s: equal after %v: %+v", u.t.Name(), loadtest.Short(took), u.tally())
	for _, n := range u.newNodes() {
		if err := n.api.checkMetricsFormat(); err != nil {
			u.t.Errorf("%v: metrics as text: %v", n, err)
		}
	}
	u.awaitAgreement()
	proctest.Eventually(u.t, proctest.Timeout, "all instances are listed", u.checkComplete)
	u.expectDisabledKept()
}

// checkMetrics checks a node's metrics while the cluster is idle.
func (u *upgrade) checkMetrics(c upgradeMetrics, want tally) error {
	switch {
	case c.Pending != 0:
		return fmt.Errorf("double writes are pending")
	case c.DoubleWrite && !want.matches(c.Instances1, want.instances):
		return fmt.Errorf("wrong number of instances in 1.x")
	case c.DoubleWrite && c.Services1 < want.services:
		return fmt.Errorf("too few services in 1.x")
	case !c.DoubleWrite && c.Services1+c.Instances1+c.OwnInstances1+c.OwnServices1 != 0:
		return fmt.Errorf("1.x data remains")
	case c.DoubleWrite && c.Instances1 != c.Instances2 || c.EphemeralInsts2+c.PersistInsts2 != c.Instances2:
		return fmt.Errorf("numbers of instances differ")
	case c.EphemeralInsts2 != want.ephemeral || !want.matches(c.PersistInsts2, want.instances-want.ephemeral):
		return fmt.Errorf("wrong number of instances in 2.0")
	case c.DoubleWrite && c.Services1 != c.Services2:
		return fmt.Errorf("numbers of services differ")
	case c.Services2 < want.services || c.Ephemeral2+c.Persistent2 != c.Services2:
		return fmt.Errorf("wrong number of services in 2.0")
	case c.DoubleWrite && c.Only1+c.Only2 != "":
		return fmt.Errorf("services in only one data model")
	}
	return nil
}

// expectDisabledKept checks that disabled instances, which lists omit, still exist and have their
// latest update.
func (u *upgrade) expectDisabledKept() {
	u.t.Helper()
	checked := 0
	for _, in := range u.load.Registered() {
		if !in.Disabled || checked == 30 {
			continue
		}
		for _, n := range u.alive() {
			edit := -1
			err := n.api.Do(http.MethodGet, "/v1/ns/instance?"+n.api.Params(in), nil, loadtest.ReadTimeout, func(body []byte) (err error) {
				edit, err = strconv.Atoi(fastjson.GetString(body, "metadata", loadtest.EditKey))
				return err
			})
			if least, most := in.Edited(); err != nil || edit < least || edit > most {
				u.t.Errorf("%v: disabled instance %d of service %d has edit %d, want %d to %d: %v", n, in.ID, in.Service, edit, least, most, err)
			}
		}
		checked++
	}
	if checked == 0 {
		u.t.Error("there is no disabled instance")
	}
}
