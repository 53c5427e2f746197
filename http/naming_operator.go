package http

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/nodestate"
	"nactor/internal/timeouts"
)

var (
	opShowSwitches    = op(namingArea, authenticated, (*request).showSwitches).with(neverBlocked)
	opSetSwitch       = op(namingArea, admin, (*request).setSwitch).with(neverBlocked)
	opOperatorMetrics = op(namingArea, public, (*request).operatorMetrics)
)

func operatorRows() []row {
	return belowOperator([]row{
		{get, "/switches", opShowSwitches},
		{put, "/switches", opSetSwitch},
		{get, "/metrics", opOperatorMetrics},
		{get, "/servers", op(namingArea, public, (*request).operatorServers)},
		{get, "/cluster/state", op(namingArea, authenticated, (*request).clusterState)},
		{get, "/push/state", op(namingArea, authenticated, (*request).pushState)},
	})
}

func (r *request) showSwitches() error {
	return r.marshal(r.s.cfg.Settings.Switches())
}

func (r *request) setSwitch() error {
	debug := r.springBool("debug", false)
	name, value := r.springString("entry"), r.springString("value")
	if r.err != nil {
		return r.err
	}
	if err := naming.CheckName("entry", name); err != nil {
		return err
	}
	entry, value, err := naming.SwitchEntry(name, value)
	if err != nil {
		return err
	}
	if java := r.s.cfg.JavaNodes; entry != name && java != nil && java.Lead() {
		return errdefs.Invalid("Java nodes lead this cluster, and would ignore the entry %s: send entry=%s&value=%s", name, entry, value)
	}
	r.note(audit.New("switch.set").With("entry", entry).With("value", value).WithFlag("debug", debug))
	if !naming.KnownSwitch(entry) {
		r.s.cfg.Logger.Warn("ignored a request to set an unknown switch, and responded ok as Nacos does; "+
			"GET /nacos/v1/ns/operator/switches lists them", "entry", entry)
	}
	if _, shared := backup.SwitchValue(r.s.cfg.Settings.Switches(), entry); shared && !debug && r.forwardWrite() {
		return nil // this cluster syncs the switch from the Java nodes
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	// In a cluster, actors/upgrade/doublewrite.go intercepts doubleWriteEnabled.
	if err := r.s.cfg.Settings.SetSwitch(ctx, entry, value, debug); err != nil {
		return err
	}
	r.text("ok")
	return nil
}

func (r *request) operatorMetrics() error {
	onlyStatus := !r.emulates142() // 1.4.2 always reports everything but subscribers
	if b := r.optional("onlyStatus"); len(b) > 0 && onlyStatus {
		onlyStatus = parseStrict(b)
	}
	b := wire.AppendString(append(r.begin(), `{"status":`...), string(r.s.status().State))
	if !onlyStatus {
		n := r.s.cfg.Reader.Counts()
		b = strconv.AppendInt(append(b, `,"serviceCount":`...), int64(n.Services), 10)
		b = strconv.AppendInt(append(b, `,"instanceCount":`...), int64(n.Instances), 10)
		if !r.emulates142() {
			b = strconv.AppendInt(append(b, `,"subscribeCount":`...), int64(n.Subscribers), 10)
		}
		owned := r.s.ownedCounts.get(countsTTL, func() ownedCounts {
			m := r.s.cfg.Upgrade.Metrics()
			return ownedCounts{m.OwnServices1, m.OwnInstances1}
		})
		if !r.emulates142() {
			c := r.s.clientCounts.get(countsTTL, r.s.countClients)
			all := c.connections + c.ephemeral + c.persistent
			b = fmt.Appendf(b, `,"clientCount":%d,"connectionBasedClientCount":%d,`+
				`"ephemeralIpPortClientCount":%d,"persistentIpPortClientCount":%d,"responsibleClientCount":%d`,
				all, c.connections, c.ephemeral, c.persistent, all)
		}
		l := readLoad()
		b = strconv.AppendInt(append(b, `,"raftNotifyTaskCount":0,"responsibleServiceCount":`...), int64(owned.services), 10)
		b = strconv.AppendInt(append(b, `,"responsibleInstanceCount":`...), int64(owned.instances), 10)
		b = wire.AppendDouble(append(b, `,"cpu":`...), l.cpu)
		b = wire.AppendDouble(append(b, `,"load":`...), l.load)
		b = wire.AppendDouble(append(b, `,"mem":`...), l.mem)
	}
	r.json(append(b, '}'))
	return nil
}

// ownedCounts counts the services and instances that this node is responsible for in the v1 data
// model, as in Nacos. Both are 0 if that model is not maintained.
type ownedCounts struct{ services, instances int }

// countsTTL is how long counts are cached, as in Nacos.
const countsTTL = 15 * time.Second

// cached holds a value that takes a scan of all services to compute. Clients poll the server status
// constantly, so one caller at a time refreshes the value while the others get the previous one.
type cached[T any] struct {
	refreshing sync.Mutex
	last       atomic.Pointer[cacheEntry[T]]
}

type cacheEntry[T any] struct {
	at    time.Time
	took  time.Duration
	value T
}

// ttlFactor extends the TTL of a slow value to this multiple of its compute time. A scan of a
// million services takes a second.
const ttlFactor = 20

// get returns the cached value, and recomputes it if it is older than ttl. A value that is slow to
// compute is kept longer, up to countsTTL.
func (c *cached[T]) get(ttl time.Duration, compute func() T) T {
	last := c.last.Load()
	switch {
	case last == nil:
		c.refreshing.Lock()
	case time.Since(last.at) < max(ttl, min(ttlFactor*last.took, countsTTL)) || !c.refreshing.TryLock():
		return last.value
	}
	defer c.refreshing.Unlock()
	if again := c.last.Load(); again != last {
		return again.value
	}
	begin := time.Now()
	value := compute()
	c.last.Store(&cacheEntry[T]{time.Now(), time.Since(begin), value})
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
			if m.State == nodestate.Up {
				up = append(up, m)
			}
		}
		list = up
	}
	return r.marshal(map[string]any{"servers": r.memberResponses(list)})
}

// clusterState responds in the format of Nacos's legacy raft. Its timers do not exist here and are
// 0.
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

// pushBaseline holds the counts that push/state subtracts from the totals. reset=true sets it to
// the current totals.
type pushBaseline struct {
	sync.Mutex
	sent, failed int64
}

func (r *request) pushState() error {
	detail, reset := r.springBool("detail", false), r.springBool("reset", false)
	if r.err != nil {
		return r.err
	}
	if reset && r.authRequired() && !r.caller.Admin() { // a reset affects all users
		r.deny(auth.ErrNotAllowed)
		return nil
	}
	if reset {
		r.note(audit.New("push-state.reset"))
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
		b = strconv.AppendInt(append(b, `,"detail":{"avgPushCost":`...), costMillis(st.AvgCost, st.Sent), 10)
		b = strconv.AppendInt(append(b, `,"maxPushCost":`...), costMillis(st.MaxCost, st.Sent), 10)
		b = append(b, '}')
	}
	b = strconv.AppendBool(append(b, `,"reset":`...), reset)
	r.json(append(b, '}'))
	return nil
}
