package http

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

func (r *request) showSwitches() error {
	return r.marshal(r.s.cfg.Settings.Switches())
}

func (r *request) setSwitch() error {
	debug := r.springBool("debug", false)
	entry, value := r.spring("entry"), r.spring("value")
	if r.err != nil {
		return r.err
	}
	if err := naming.CheckName("entry", entry); err != nil {
		return err
	}
	if _, shared := backup.SwitchValue(r.s.cfg.Settings.Switches(), entry); shared && !debug && r.sendOn() {
		return nil // this cluster copies it from there
	}
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	if err := r.s.cfg.Settings.SetSwitch(ctx, entry, value, debug); err != nil {
		return err
	}
	r.text("ok")
	return nil
}

func (r *request) operatorMetrics() error {
	only := !r.is142() // which tells all, but for subscribers
	if b := r.optional("onlyStatus"); len(b) > 0 && only {
		only = parseStrict(b)
	}
	b := wire.AppendString(append(r.begin(), `{"status":`...), r.s.status().State)
	if !only {
		n := r.s.cfg.Reader.Counts()
		b = strconv.AppendInt(append(b, `,"serviceCount":`...), int64(n.Services), 10)
		b = strconv.AppendInt(append(b, `,"instanceCount":`...), int64(n.Instances), 10)
		if !r.is142() {
			b = strconv.AppendInt(append(b, `,"subscribeCount":`...), int64(n.Subscribers), 10)
		}
		own := r.s.own.get(countsKept, func() ownCount {
			m := r.s.cfg.Upgrade.UpgradeMetrics()
			return ownCount{m.OwnServices1, m.OwnInstances1}
		})
		l := readLoad()
		b = strconv.AppendInt(append(b, `,"raftNotifyTaskCount":0,"responsibleServiceCount":`...), int64(own.services), 10)
		b = strconv.AppendInt(append(b, `,"responsibleInstanceCount":`...), int64(own.instances), 10)
		b = wire.AppendDouble(append(b, `,"cpu":`...), l.cpu)
		b = wire.AppendDouble(append(b, `,"load":`...), l.load)
		b = wire.AppendDouble(append(b, `,"mem":`...), l.mem)
	}
	r.json(append(b, '}'))
	return nil
}

// ownCount is how much this node is responsible for of the 1.x structure, as in Nacos; 0 where it is
// not kept.
type ownCount struct{ services, instances int }

// countsKept is how old a count may be, as in Nacos.
const countsKept = 15 * time.Second

// recent keeps what takes a look at each service. Clients ask for the state of the server all the time: one at a
// time looks again, the others take what was found last.
type recent[T any] struct {
	counting sync.Mutex
	last     atomic.Pointer[kept[T]]
}

type kept[T any] struct {
	at    time.Time
	took  time.Duration
	value T
}

// rarely is how many times as long as a look takes its outcome is kept: with a million services one takes a second.
const rarely = 20

// get returns what was found, at most so long ago; if it takes long to look, up to countsKept ago.
func (c *recent[T]) get(most time.Duration, look func() T) T {
	last := c.last.Load()
	switch {
	case last == nil:
		c.counting.Lock()
	case time.Since(last.at) < max(most, min(rarely*last.took, countsKept)) || !c.counting.TryLock():
		return last.value
	}
	defer c.counting.Unlock()
	if again := c.last.Load(); again != last {
		return again.value
	}
	begin := time.Now()
	value := look()
	c.last.Store(&kept[T]{time.Now(), time.Since(begin), value})
	return value
}

func (r *request) operatorServers() error {
	healthy := r.springBool("healthy", false)
	if r.err != nil {
		return r.err
	}
	list := r.s.members()
	if healthy {
		up := list[:0:0]
		for _, m := range list {
			if m.State == "UP" {
				up = append(up, m)
			}
		}
		list = up
	}
	return r.marshal(map[string]any{"servers": shownMembers(list)})
}

// clusterState answers as Nacos's old raft: the timers, which nothing here has, are 0.
func (r *request) clusterState() error {
	st := r.s.cfg.Members.Store()
	b := wire.AppendString(append(r.begin(), `{"ip":`...), r.s.cfg.Members.Self().Address())
	if st.Leader != "" {
		b = wire.AppendString(append(b, `,"voteFor":`...), st.Leader)
	}
	b = strconv.AppendUint(append(b, `,"term":`...), st.Term, 10)
	b = wire.AppendString(append(b, `,"leaderDueMs":0,"heartbeatDueMs":0,"state":`...), st.Role)
	r.json(append(b, '}'))
	return nil
}

// pushBase is what push/state counts from; reset moves it.
type pushBase struct {
	sync.Mutex
	sent, failed int64
}

func (r *request) pushState() error {
	detail, reset := r.springBool("detail", false), r.springBool("reset", false)
	if r.err != nil {
		return r.err
	}
	if reset && r.s.cfg.Access.Required() && !r.caller.Admin() { // others count from there, too
		r.deny(auth.ErrNotAllowed)
		return nil
	}
	st := r.s.cfg.Pushes()
	base := &r.s.pushes
	base.Lock()
	total, failed := st.Sent-base.sent, st.Failed-base.failed
	if reset {
		base.sent, base.failed = st.Sent, st.Failed
	}
	base.Unlock()
	b := strconv.AppendInt(append(r.begin(), `{"succeed":`...), total-failed, 10)
	b = strconv.AppendInt(append(b, `,"total":`...), total, 10)
	b = append(b, `,"ratio":`...)
	if total > 0 {
		b = wire.AppendFloat(b, float64(total-failed)/float64(total))
	} else {
		b = append(b, '0')
	}
	if detail {
		b = strconv.AppendInt(append(b, `,"detail":{"avgPushCost":`...), cost(st.AvgCost, st.Sent), 10)
		b = strconv.AppendInt(append(b, `,"maxPushCost":`...), cost(st.MaxCost, st.Sent), 10)
		b = append(b, '}')
	}
	b = strconv.AppendBool(append(b, `,"reset":`...), reset)
	r.json(append(b, '}'))
	return nil
}
