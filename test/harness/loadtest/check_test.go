package loadtest

import (
	"testing"
	"time"
)

// builder builds a synthetic history for instance 0 of service 0 on three nodes.
type builder struct {
	*History
	in *Instance
}

func newBuilder(persistent bool) builder {
	h := &History{}
	return builder{h, h.NewInstance(0, persistent)}
}

func (b builder) busy() builder {
	b.stalled = func(from, to time.Time) time.Duration { return to.Sub(from) }
	return b
}

func second(seconds float64) Instant { return Instant(seconds * float64(time.Second)) }

func (b builder) write(op Operation, node int, call float64, o Outcome) builder {
	b.in.addWrite(write{op: op, node: node, call: second(call), ret: second(call + 0.01), outcome: o})
	return b
}

// heartbeats registers the instance at time 0, then sends a heartbeat every 5 s until the given
// time, to each node in turn.
func (b builder) heartbeats(until float64) builder {
	b.write(Register, 0, 0, Acked)
	for i := 1; float64(5*i) <= until; i++ {
		b.write(beat, i%3, float64(5*i), Acked)
	}
	return b
}

func (b builder) edit(node int, call float64, o Outcome) builder {
	b.in.edits++
	b.in.addWrite(write{op: edit, node: node, call: second(call), ret: second(call + 0.01), outcome: o, edit: b.in.edits})
	return b
}

// managed marks the instance as kept alive by an official client.
func (b builder) managed() builder {
	b.in.managed = true
	return b
}

func (b builder) java() builder {
	b.Java = true
	return b
}

// from sets the source of the last read.
func (b builder) from(s Source) builder {
	b.reads[len(b.reads)-1].source = s
	return b
}

// allow allows [MissedPush], with a cause between two times.
func (b builder) allow(from, to float64) builder {
	b.allowances = append(b.allowances, allowance{MissedPush, second(from), second(to)})
	return b
}

// pending adds a write that is still in flight.
func (b builder) pending(op Operation, call float64) builder {
	b.in.addWrite(write{op: op, call: second(call), ret: forever})
	return b
}

// config returns the history of a config that was published at time 0.
func config() builder {
	h := &History{}
	return builder{h, h.NewInstance(firstConfig, true)}.write(Register, 0, 0, Acked)
}

func (b builder) disabled() builder {
	b.in.Disabled = true
	return b
}

func (b builder) list(node int, call float64, hosts ...ListedInstance) builder {
	b.addRead(read{node: node, service: b.in.Service, call: second(call), ret: second(call + 0.01), listed: hosts})
	return b
}

func (b builder) error(node int, call float64) builder {
	b.addRead(read{node: node, service: b.in.Service, call: second(call), ret: second(call + 0.01), err: "refused"})
	return b
}

func (b builder) timeout(node int, call float64) builder {
	b.addRead(read{node: node, call: second(call), ret: second(call) + ReadTimeout, err: "timeout"})
	return b
}

func (b builder) partition(from, to float64, side map[int]int) builder {
	b.NetworkFaults = append(b.NetworkFaults, NetworkFault{From: second(from), effective: second(from), To: second(to), Side: side, Settle: 10 * time.Second})
	return b
}

func (b builder) pause(node int, from, to float64) builder {
	b.NetworkFaults = append(b.NetworkFaults, NetworkFault{From: second(from), effective: second(from), To: second(to), Side: map[int]int{node: 1}, Settle: time.Second, Paused: true})
	return b
}

func (b builder) wipe(when float64) builder {
	b.wipes = append(b.wipes, second(when))
	return b
}

func (b builder) fullRestart(from, to float64) builder {
	b.fullRestarts = append(b.fullRestarts, span{second(from), second(to)})
	return b
}

func (b builder) down(node int, from, to float64, sudden bool) builder {
	b.Downtimes = append(b.Downtimes, Downtime{node, second(from), second(to), sudden})
	return b
}

// The checker reports every violation, and no false positives.
func TestChecker(t *testing.T) {
	first, next := ListedInstance{ID: 0, healthy: true, edit: 1}, ListedInstance{ID: 0, healthy: true, edit: 2}
	healthyHost, unhealthyHost := ListedInstance{ID: 0, healthy: true}, ListedInstance{ID: 0}
	other := ListedInstance{ID: 1, healthy: true}
	fresh := func() builder { return newBuilder(false) }
	// withOther has a second instance that keeps the service from being empty.
	withOther := func() builder {
		b := fresh()
		in := b.NewInstance(0, false)
		in.addWrite(write{op: Register, ret: second(0.01), outcome: Acked})
		return b
	}
	for name, c := range map[string]struct {
		history builder
		want    []Kind
	}{
		"no violation":                            {fresh().heartbeats(20).list(0, 2, healthyHost).list(1, 3, healthyHost).list(2, 25, healthyHost), nil},
		"not listed by another node":              {withOther().heartbeats(20).list(1, 1.1, other), []Kind{lost}},
		"not listed yet":                          {withOther().heartbeats(20).list(1, 0.9, other), nil},
		"not listed by the accepting node":        {withOther().heartbeats(20).list(0, 0.1, other), []Kind{ownWrite}},
		"late on a busy machine":                  {withOther().busy().heartbeats(20).list(1, 3, other), nil},
		"lost on a busy machine":                  {withOther().busy().heartbeats(20).list(1, 4.1, other), []Kind{lost}},
		"own write on a busy machine":             {withOther().busy().heartbeats(20).list(0, 0.1, other), []Kind{ownWrite}},
		"empty":                                   {fresh().heartbeats(20).list(1, 2), []Kind{lost, emptyList}},
		"not acknowledged":                        {fresh().write(Register, 0, 0, maybe).list(1, 2), nil},
		"listed though not acknowledged":          {fresh().write(Register, 0, 0, maybe).list(1, 2, healthyHost), nil},
		"listed before its registration":          {fresh().write(Register, 0, 5, Acked).list(1, 2, healthyHost), []Kind{unknown}},
		"never registered":                        {fresh().heartbeats(20).list(1, 2, healthyHost, ListedInstance{ID: 7, healthy: true}), []Kind{unknown}},
		"unhealthy after its beats stopped":       {fresh().heartbeats(0).list(1, 15.5, unhealthyHost), nil},
		"unhealthy a little early":                {fresh().heartbeats(0).list(1, 13, unhealthyHost), []Kind{Unhealthy}},
		"healthy again after a beat":              {fresh().heartbeats(0).write(beat, 0, 20, Acked).list(1, 20.5, unhealthyHost).list(1, 22, healthyHost), nil},
		"still unhealthy after a beat":            {fresh().heartbeats(0).write(beat, 0, 20, Acked).list(1, 22, unhealthyHost), []Kind{Unhealthy}},
		"a beat without a response":               {fresh().heartbeats(0).write(beat, 0, 10, maybe).list(1, 16, unhealthyHost), nil},
		"a beat lost with its node":               {fresh().heartbeats(5).down(1, 5.1, 9, true).list(0, 16, unhealthyHost).list(0, 31), nil},
		"a beat long before its node died":        {fresh().heartbeats(5).down(1, 7, 9, true).list(0, 16, unhealthyHost), []Kind{Unhealthy}},
		"expired early":                           {fresh().heartbeats(0).list(1, 28), []Kind{lost, emptyList}},
		"expired on time":                         {fresh().heartbeats(0).list(1, 31), nil},
		"not expired":                             {fresh().heartbeats(0).list(1, 36, unhealthyHost), []Kind{notExpired}},
		"not expired after an owner crash":        {fresh().heartbeats(0).down(2, 20, 50, true).list(1, 50, unhealthyHost), []Kind{notExpired}},
		"expires later after a crash":             {fresh().heartbeats(0).down(2, 20, 50, true).list(1, 40, unhealthyHost), nil},
		"not expired after a handoff":             {fresh().heartbeats(0).down(2, 20, 24, false).list(1, 45, unhealthyHost), []Kind{notExpired}},
		"expires later after a handoff":           {fresh().heartbeats(0).down(2, 20, 24, false).list(1, 38, unhealthyHost), nil},
		"a handoff restarts the timeout":          {fresh().heartbeats(0).down(2, 12, 90, false).list(1, 43, unhealthyHost), nil},
		"not expired after the restart":           {fresh().heartbeats(0).down(2, 12, 90, false).list(1, 48, unhealthyHost), []Kind{notExpired}},
		"a late instance gets no restart":         {fresh().heartbeats(0).down(2, 12, 22, false).list(1, 48, unhealthyHost), []Kind{notExpired}},
		"a restart after another node's":          {fresh().heartbeats(0).down(0, 1, 3, false).down(2, 13, 90, false).list(1, 43, unhealthyHost), nil},
		"a crash and a rejoin do not add up":      {fresh().heartbeats(0).down(2, 1, 9, true).list(1, 47, unhealthyHost), []Kind{notExpired}},
		"a full restart restarts the timeout":     {fresh().heartbeats(0).fullRestart(25, 45).list(1, 74, unhealthyHost), nil},
		"not expired after a full restart":        {fresh().heartbeats(0).fullRestart(25, 45).list(1, 81, unhealthyHost), []Kind{notExpired}},
		"revived by a full restart":               {fresh().heartbeats(0).fullRestart(40, 45).list(1, 46, unhealthyHost), []Kind{notExpired}},
		"lost in a full restart":                  {fresh().heartbeats(0).fullRestart(5, 25).list(1, 26), []Kind{lost, emptyList}},
		"deregistered":                            {fresh().heartbeats(5).write(Deregister, 0, 8, Acked).list(1, 8.5, healthyHost).list(1, 9.5), nil},
		"ghost":                                   {fresh().heartbeats(5).write(Deregister, 0, 8, Acked).list(1, 9.5, healthyHost), []Kind{ghost}},
		"re-registered":                           {fresh().heartbeats(5).write(Deregister, 0, 8, Acked).write(Register, 1, 9, Acked).list(2, 10.5, healthyHost), nil},
		"re-registration lost":                    {withOther().heartbeats(5).write(Deregister, 0, 8, Acked).write(Register, 1, 9, Acked).list(2, 10.5, other), []Kind{lost}},
		"unacked deregistration applied":          {fresh().heartbeats(5).write(Deregister, 0, 8, maybe).list(1, 9), nil},
		"unacked deregistration not applied":      {fresh().heartbeats(5).write(Deregister, 0, 8, maybe).list(1, 9, healthyHost), nil},
		"unacked deregistration, not expired":     {fresh().heartbeats(5).write(Deregister, 0, 8, maybe).list(1, 60, unhealthyHost), []Kind{notExpired}},
		"a late registration":                     {fresh().write(Register, 0, 0, maybe).write(Deregister, 0, 1, Acked).list(1, 4, healthyHost), nil},
		"a registration that is too late":         {fresh().write(Register, 0, 0, maybe).write(Deregister, 0, 1, Acked).list(1, 60, healthyHost), []Kind{ghost}},
		"not expired on a busy machine":           {fresh().busy().heartbeats(0).list(1, 71, unhealthyHost), []Kind{notExpired}},
		"expires late on a busy machine":          {fresh().busy().heartbeats(0).list(1, 40, unhealthyHost), nil},
		"read timed out":                          {fresh().heartbeats(5).timeout(1, 2), []Kind{FailedRead}},
		"read timed out on a busy machine":        {fresh().busy().heartbeats(5).timeout(1, 2), []Kind{FailedRead}},
		"read failed on a busy machine":           {fresh().busy().heartbeats(5).error(1, 2), []Kind{FailedRead}},
		"read failed":                             {fresh().heartbeats(5).error(1, 2), []Kind{FailedRead}},
		"read failed while it was down":           {fresh().heartbeats(20).down(1, 1, 10, true).error(1, 2).error(1, 0.995).list(1, 11, healthyHost), nil},
		"read failed before it was down":          {fresh().heartbeats(20).down(1, 10, 20, true).error(1, 2), []Kind{FailedRead}},
		"wrong while it is going down":            {withOther().heartbeats(20).down(1, 1, 10, false).list(1, 2, other), []Kind{lost}},
		"other side of a partition":               {withOther().write(Register, 0, 5, Acked).partition(2, 12, map[int]int{2: 1}).list(2, 11, other), nil},
		"other side, healed":                      {withOther().write(Register, 0, 5, Acked).partition(2, 12, map[int]int{2: 1}).list(2, 23, other), []Kind{lost}},
		"partition soon after":                    {withOther().write(Register, 0, 5, Acked).partition(5.5, 12, map[int]int{2: 1}).list(2, 8, other), nil},
		"partition soon after, from the owner":    {withOther().write(Register, 0, 5, Acked).partition(5.5, 20, map[int]int{2: 1}).list(1, 8, other), nil},
		"read long after a partition began":       {withOther().write(Register, 0, 5, Acked).partition(5.5, 20, map[int]int{2: 1}).list(1, 10, other), []Kind{lost}},
		"partition later":                         {withOther().write(Register, 0, 5, Acked).partition(7, 12, map[int]int{2: 1}).list(2, 8, other), []Kind{lost}},
		"this side of a partition":                {withOther().write(Register, 0, 5, Acked).partition(2, 12, map[int]int{2: 1}).list(1, 8, other), []Kind{lost}},
		"beats on the other side":                 {fresh().write(Register, 2, 0, Acked).write(beat, 0, 10, Acked).partition(2, 30, map[int]int{2: 1}).list(2, 17, unhealthyHost), nil},
		"beats on this side":                      {fresh().write(Register, 2, 0, Acked).write(beat, 2, 10, Acked).partition(2, 30, map[int]int{2: 1}).list(2, 17, unhealthyHost), []Kind{Unhealthy}},
		"lost by the merge":                       {withOther().write(Register, 0, 5, Acked).partition(2, 12, map[int]int{2: 1}).list(1, 13, other), []Kind{lost + settlingSuffix}},
		"one beat lost by the merge":              {fresh().write(Register, 0, 0, Acked).write(beat, 2, 5, Acked).partition(1, 6, map[int]int{2: 1}).list(1, 16, unhealthyHost).list(1, 17, unhealthyHost), nil},
		"two beats lost by the merge":             {fresh().write(Register, 0, 0, Acked).write(beat, 2, 12, Acked).write(beat, 2, 15, Acked).partition(1, 11, map[int]int{2: 1}).list(1, 21.9, unhealthyHost), []Kind{Unhealthy}},
		"ghost on the other side":                 {fresh().heartbeats(5).write(Deregister, 0, 8, Acked).partition(7, 20, map[int]int{2: 1}).list(2, 25, unhealthyHost), nil},
		"ghost after the heal":                    {fresh().heartbeats(5).write(Deregister, 0, 8, Acked).partition(7, 20, map[int]int{2: 1}).list(2, 31, unhealthyHost), []Kind{ghost}},
		"a deregistration applied late":           {fresh().heartbeats(5).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 10, Acked).list(1, 13), nil},
		"a deregistration past its deadline":      {fresh().heartbeats(5).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 20, Acked).list(1, 23), []Kind{lost, emptyList}},
		"a deregistration at a paused node":       {fresh().heartbeats(5).pause(1, 7, 19).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 20, Acked).list(1, 33), nil},
		"all nodes died":                          {withOther().heartbeats(5).wipe(8).list(1, 9), nil},
		"heartbeat after all nodes died":          {withOther().heartbeats(5).wipe(8).write(beat, 0, 10, Acked).list(1, 12, other), []Kind{lost}},
		"persistent, all nodes died":              {newBuilder(true).write(Register, 0, 0, Acked).wipe(8).list(1, 9), []Kind{lostPersistent, emptyList}},
		"disabled":                                {fresh().disabled().heartbeats(5).list(1, 2), nil},
		"disabled, and listed":                    {fresh().disabled().heartbeats(5).list(1, 2, healthyHost), []Kind{exposed}},
		"an edit":                                 {fresh().heartbeats(5).edit(0, 6, Acked).list(1, 6.5, healthyHost).list(1, 7.5, first), nil},
		"an edit that is not visible":             {fresh().heartbeats(5).edit(0, 6, Acked).list(1, 7.5, healthyHost), []Kind{lostEdit}},
		"an edit that is undone":                  {fresh().heartbeats(5).edit(0, 6, Acked).edit(1, 7, Acked).list(1, 8.5, next).list(2, 9, first), []Kind{lostEdit}},
		"an edit applied late":                    {fresh().heartbeats(5).edit(0, 6, maybe).edit(1, 7, Acked).list(1, 9, first), nil},
		"an edit that may be deregistered":        {fresh().heartbeats(5).edit(0, 6, Acked).list(1, 7.5, first).write(Deregister, 2, 8, maybe).list(1, 9.5, healthyHost), nil},
		"an edit that nobody made":                {fresh().heartbeats(5).edit(0, 6, Acked).list(1, 7.5, next), []Kind{torn}},
		"torn content":                            {fresh().heartbeats(5).list(1, 7.5, ListedInstance{ID: 0, healthy: true, torn: true}), []Kind{torn}},
		"an edit does not keep alive":             {fresh().heartbeats(0).edit(0, 20, Acked).list(1, 36, first), []Kind{notExpired}},
		"a deregistration in flight":              {fresh().heartbeats(5).pending(Deregister, 6).list(1, 7), nil},
		"official client":                         {fresh().managed().heartbeats(0).list(1, 300, healthyHost), nil},
		"official client, lost":                   {fresh().managed().heartbeats(0).list(1, 300), []Kind{lost, emptyList}},
		"official client, unhealthy":              {fresh().managed().heartbeats(0).list(1, 300, unhealthyHost), []Kind{Unhealthy}},
		"Java, not listed yet":                    {fresh().java().heartbeats(5).list(0, 3.9).from(Java), nil},
		"Nactor among Java nodes, not listed yet": {fresh().java().heartbeats(5).list(1, 3.9), nil},
		"Nactor among Java nodes, its own write":  {fresh().java().heartbeats(5).list(0, 0.1), []Kind{ownWrite, emptyList}},
		"a fault of Java":                         {fresh().java().heartbeats(20).allow(4.5, 8).list(1, 12).from(Java), []Kind{Kind(allowedPrefix + MissedPush.name)}},
		"a fault of Java, before its cause":       {fresh().java().heartbeats(20).allow(4.5, 8).list(1, 4.2).from(Java), []Kind{lost, emptyList}},
		"a fault of Java, too long":               {fresh().java().heartbeats(20).allow(4.5, 8).list(1, 18.1).from(Java), []Kind{lost, emptyList}},
		"a fault of Java, of an old instance":     {fresh().java().heartbeats(20).allow(6, 8).list(1, 12).from(Java), []Kind{lost, emptyList}},
		"a fault of Java, on a Nactor node":       {fresh().java().heartbeats(20).allow(4.5, 8).list(1, 12), []Kind{lost, emptyList}},
		"a fault of Java, of another kind":        {newBuilder(true).java().write(Register, 0, 0, Acked).allow(4.5, 8).list(1, 12).from(Java), []Kind{lostPersistent, emptyList}},
		"Java, lost":                              {fresh().java().heartbeats(5).list(0, 4.1), []Kind{lost, emptyList}},
		"config lost":                             {config().list(1, 300), []Kind{lostPersistent, emptyList}},
		"config stale":                            {config().edit(0, 5, Acked).list(1, 7, healthyHost), []Kind{lostEdit}},
		"config back after its removal":           {config().write(Deregister, 0, 5, Acked).list(1, 7, healthyHost), []Kind{revived}},
		"config published late":                   {config().edit(0, 4, maybe).write(Deregister, 0, 5, Acked).list(1, 7, first), nil},
		"config lost while its Java node starts":  {config().java().down(1, 5, 9, false).list(1, 7), nil},
		"persistent stays":                        {newBuilder(true).write(Register, 0, 0, Acked).list(1, 300, unhealthyHost), nil},
		"persistent lost":                         {newBuilder(true).write(Register, 0, 0, Acked).list(1, 300), []Kind{lostPersistent, emptyList}},
		"persistent ghost":                        {newBuilder(true).write(Register, 0, 0, Acked).write(Deregister, 1, 9, Acked).list(1, 300, unhealthyHost), []Kind{revived}},
	} {
		t.Run(name, func(t *testing.T) {
			v := c.history.check()
			want := map[Kind]bool{}
			for _, kind := range c.want {
				want[kind] = true
				if v.Count(kind) == 0 {
					t.Errorf("not found: %s", kind)
				}
			}
			for kind := range v.found {
				if !want[kind] {
					t.Errorf("found: %s", kind)
				}
			}
			if t.Failed() {
				t.Log(v.Err())
			}
		})
	}
}

func TestAgeOfWrongLists(t *testing.T) {
	host := ListedInstance{healthy: true}
	registered := func() builder { return newBuilder(true).write(Register, 0, 9.99, Acked) }
	for name, c := range map[string]struct {
		history builder
		want    WrongLists
	}{
		"never listed":           {registered().list(1, 20).list(1, 30), WrongLists{2, 20 * time.Second}},
		"missing for a while":    {registered().list(1, 20, host).list(1, 30).list(1, 33).list(1, 40, host).list(1, 50), WrongLists{3, 3 * time.Second}},
		"listed by another node": {registered().list(2, 20, host).list(1, 30), WrongLists{1, 20 * time.Second}},
	} {
		if got := c.history.check().Wrong; got != [...]WrongLists{c.want, {}, {}} {
			t.Errorf("%s: got %v, want %v of Nactor", name, got, c.want)
		}
	}
}
