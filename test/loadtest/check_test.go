package loadtest

import (
	"testing"
	"time"
)

// tale makes a doctored history: instance 0 of service 0, three nodes.
type tale struct {
	*History
	in *Instance
}

func newTale(persistent bool) tale {
	h := &History{}
	return tale{h, h.NewInstance(0, persistent)}
}

func (tl tale) busy() tale {
	tl.stalled = func(from, to time.Time) time.Duration { return to.Sub(from) }
	return tl
}

func second(seconds float64) Instant { return Instant(seconds * float64(time.Second)) }

func (tl tale) write(op Operation, node int, call float64, o Outcome) tale {
	tl.in.addWrite(write{op: op, node: node, call: second(call), ret: second(call + 0.01), outcome: o})
	return tl
}

// life registers at 0 and beats every 5 s until an instant, at nodes in turn.
func (tl tale) life(until float64) tale {
	tl.write(Register, 0, 0, Acked)
	for i := 1; float64(5*i) <= until; i++ {
		tl.write(beat, i%3, float64(5*i), Acked)
	}
	return tl
}

func (tl tale) edit(node int, call float64, o Outcome) tale {
	tl.in.edits++
	tl.in.addWrite(write{op: edit, node: node, call: second(call), ret: second(call + 0.01), outcome: o, edit: tl.in.edits})
	return tl
}

// managed makes it an instance that an official client keeps alive.
func (tl tale) managed() tale {
	tl.in.managed = true
	return tl
}

func (tl tale) java() tale {
	tl.Java = true
	return tl
}

// pending begins a write that has not returned.
func (tl tale) pending(op Operation, call float64) tale {
	tl.in.addWrite(write{op: op, call: second(call), ret: forever})
	return tl
}

// config is a history of a config that was published at 0.
func config() tale {
	h := &History{}
	return tale{h, h.NewInstance(firstConfig, true)}.write(Register, 0, 0, Acked)
}

func (tl tale) disabled() tale {
	tl.in.Disabled = true
	return tl
}

func (tl tale) list(node int, call float64, hosts ...ListedInstance) tale {
	tl.addRead(read{node: node, service: tl.in.Service, call: second(call), ret: second(call + 0.01), listed: hosts})
	return tl
}

func (tl tale) error(node int, call float64) tale {
	tl.addRead(read{node: node, service: tl.in.Service, call: second(call), ret: second(call + 0.01), err: "refused"})
	return tl
}

func (tl tale) timeout(node int, call float64) tale {
	tl.addRead(read{node: node, call: second(call), ret: second(call) + ReadTimeout, err: "timeout"})
	return tl
}

func (tl tale) cut(from, to float64, side map[int]int) tale {
	tl.NetworkFaults = append(tl.NetworkFaults, NetworkFault{From: second(from), effective: second(from), To: second(to), Side: side, Settle: 10 * time.Second})
	return tl
}

func (tl tale) sleep(node int, from, to float64) tale {
	tl.NetworkFaults = append(tl.NetworkFaults, NetworkFault{From: second(from), effective: second(from), To: second(to), Side: map[int]int{node: 1}, Settle: time.Second, Paused: true})
	return tl
}

func (tl tale) wipe(when float64) tale {
	tl.wipes = append(tl.wipes, second(when))
	return tl
}

func (tl tale) away(node int, from, to float64, sudden bool) tale {
	tl.Downtimes = append(tl.Downtimes, Downtime{node, second(from), second(to), sudden})
	return tl
}

// The checker finds what is wrong, and nothing else.
func TestChecker(t *testing.T) {
	first, next := ListedInstance{ID: 0, healthy: true, edit: 1}, ListedInstance{ID: 0, healthy: true, edit: 2}
	well, ill := ListedInstance{ID: 0, healthy: true}, ListedInstance{ID: 0}
	other := ListedInstance{ID: 1, healthy: true}
	fresh := func() tale { return newTale(false) }
	// withOther has a second instance that keeps the service from being empty.
	withOther := func() tale {
		tl := fresh()
		in := tl.NewInstance(0, false)
		in.addWrite(write{op: Register, ret: second(0.01), outcome: Acked})
		return tl
	}
	for name, c := range map[string]struct {
		history tale
		want    []Kind
	}{
		"all is well":                            {fresh().life(20).list(0, 2, well).list(1, 3, well).list(2, 25, well), nil},
		"not listed by another node":             {withOther().life(20).list(1, 1.1, other), []Kind{lost}},
		"not listed yet":                         {withOther().life(20).list(1, 0.9, other), nil},
		"not listed by the one that it had":      {withOther().life(20).list(0, 0.1, other), []Kind{ownWrite}},
		"late on a busy machine":                 {withOther().busy().life(20).list(1, 3, other), nil},
		"lost on a busy machine":                 {withOther().busy().life(20).list(1, 4.1, other), []Kind{lost}},
		"own write on a busy machine":            {withOther().busy().life(20).list(0, 0.1, other), []Kind{ownWrite}},
		"empty":                                  {fresh().life(20).list(1, 2), []Kind{lost, emptyList}},
		"empty before anything":                  {fresh().write(Register, 0, 5, Acked).list(1, 2), nil},
		"not acknowledged":                       {fresh().write(Register, 0, 0, maybe).list(1, 2), nil},
		"listed though not acknowledged":         {fresh().write(Register, 0, 0, maybe).list(1, 2, well), nil},
		"never registered":                       {fresh().life(20).list(1, 2, well, ListedInstance{ID: 7, healthy: true}), []Kind{unknown}},
		"in another service":                     {fresh().life(20).list(1, 2, well, ListedInstance{ID: -1, healthy: true}), []Kind{unknown}},
		"unhealthy while it beats":               {fresh().life(20).list(1, 22, ill), []Kind{Unhealthy}},
		"unhealthy after its beats stopped":      {fresh().life(0).list(1, 15.5, ill), nil},
		"unhealthy a little early":               {fresh().life(0).list(1, 13, ill), []Kind{Unhealthy}},
		"healthy again after a beat":             {fresh().life(0).write(beat, 0, 20, Acked).list(1, 20.5, ill).list(1, 22, well), nil},
		"still unhealthy after a beat":           {fresh().life(0).write(beat, 0, 20, Acked).list(1, 22, ill), []Kind{Unhealthy}},
		"a beat that was not answered":           {fresh().life(0).write(beat, 0, 10, maybe).list(1, 16, ill), nil},
		"a beat that died with its node":         {fresh().life(5).away(1, 5.1, 9, true).list(0, 16, ill).list(0, 31), nil},
		"a beat long before its node died":       {fresh().life(5).away(1, 7, 9, true).list(0, 16, ill), []Kind{Unhealthy}},
		"gone early":                             {fresh().life(0).list(1, 28), []Kind{lost, emptyList}},
		"gone in time":                           {fresh().life(0).list(1, 31), nil},
		"undead":                                 {fresh().life(0).list(1, 36, ill), []Kind{notExpired}},
		"undead after an owner's death":          {fresh().life(0).away(2, 20, 50, true).list(1, 50, ill), []Kind{notExpired}},
		"takes longer after a death":             {fresh().life(0).away(2, 20, 50, true).list(1, 40, ill), nil},
		"undead after it moved":                  {fresh().life(0).away(2, 20, 24, false).list(1, 45, ill), []Kind{notExpired}},
		"takes longer after it moved":            {fresh().life(0).away(2, 20, 24, false).list(1, 38, ill), nil},
		"deregistered":                           {fresh().life(5).write(Deregister, 0, 8, Acked).list(1, 8.5, well).list(1, 9.5), nil},
		"ghost":                                  {fresh().life(5).write(Deregister, 0, 8, Acked).list(1, 9.5, well), []Kind{ghost}},
		"ghost much later":                       {fresh().life(5).write(Deregister, 0, 8, Acked).list(1, 9.5).list(1, 60, well), []Kind{ghost}},
		"came back":                              {fresh().life(5).write(Deregister, 0, 8, Acked).write(Register, 1, 9, Acked).list(2, 10.5, well), nil},
		"did not come back":                      {withOther().life(5).write(Deregister, 0, 8, Acked).write(Register, 1, 9, Acked).list(2, 10.5, other), []Kind{lost}},
		"gone when asked to":                     {fresh().life(5).write(Deregister, 0, 8, maybe).list(1, 9), nil},
		"there though asked to go":               {fresh().life(5).write(Deregister, 0, 8, maybe).list(1, 9, well), nil},
		"asked to go in vain":                    {fresh().life(5).write(Deregister, 0, 8, maybe).list(1, 60, ill), []Kind{notExpired}},
		"a late registration":                    {fresh().write(Register, 0, 0, maybe).write(Deregister, 0, 1, Acked).list(1, 4, well), nil},
		"a registration that is too late":        {fresh().write(Register, 0, 0, maybe).write(Deregister, 0, 1, Acked).list(1, 60, well), []Kind{ghost}},
		"undead on a busy machine":               {fresh().busy().life(0).list(1, 71, ill), []Kind{notExpired}},
		"expires late on a busy machine":         {fresh().busy().life(0).list(1, 40, ill), nil},
		"read timed out":                         {fresh().life(5).timeout(1, 2), []Kind{FailedRead}},
		"read timed out on a busy machine":       {fresh().busy().life(5).timeout(1, 2), []Kind{FailedRead}},
		"read failed on a busy machine":          {fresh().busy().life(5).error(1, 2), []Kind{FailedRead}},
		"read failed":                            {fresh().life(5).error(1, 2), []Kind{FailedRead}},
		"read failed while it was down":          {fresh().life(20).away(1, 1, 10, true).error(1, 2).error(1, 0.995).list(1, 11, well), nil},
		"read failed before it was down":         {fresh().life(20).away(1, 10, 20, true).error(1, 2), []Kind{FailedRead}},
		"wrong while it is going down":           {withOther().life(20).away(1, 1, 10, false).list(1, 2, other), []Kind{lost}},
		"other side of a cut":                    {withOther().write(Register, 0, 5, Acked).cut(2, 12, map[int]int{2: 1}).list(2, 11, other), nil},
		"other side, healed":                     {withOther().write(Register, 0, 5, Acked).cut(2, 12, map[int]int{2: 1}).list(2, 23, other), []Kind{lost}},
		"cut soon after":                         {withOther().write(Register, 0, 5, Acked).cut(5.5, 12, map[int]int{2: 1}).list(2, 8, other), nil},
		"cut soon after, from the owner":         {withOther().write(Register, 0, 5, Acked).cut(5.5, 20, map[int]int{2: 1}).list(1, 8, other), nil},
		"cut long enough after":                  {withOther().write(Register, 0, 5, Acked).cut(5.5, 20, map[int]int{2: 1}).list(1, 10, other), []Kind{lost}},
		"cut later":                              {withOther().write(Register, 0, 5, Acked).cut(7, 12, map[int]int{2: 1}).list(2, 8, other), []Kind{lost}},
		"this side of a cut":                     {withOther().write(Register, 0, 5, Acked).cut(2, 12, map[int]int{2: 1}).list(1, 8, other), []Kind{lost}},
		"beats on the other side":                {fresh().write(Register, 2, 0, Acked).write(beat, 0, 10, Acked).cut(2, 30, map[int]int{2: 1}).list(2, 17, ill), nil},
		"beats on this side":                     {fresh().write(Register, 2, 0, Acked).write(beat, 2, 10, Acked).cut(2, 30, map[int]int{2: 1}).list(2, 17, ill), []Kind{Unhealthy}},
		"lost by the merge":                      {withOther().write(Register, 0, 5, Acked).cut(2, 12, map[int]int{2: 1}).list(1, 13, other), []Kind{lost + settlingSuffix}},
		"one beat lost by the merge":             {fresh().write(Register, 0, 0, Acked).write(beat, 2, 5, Acked).cut(1, 6, map[int]int{2: 1}).list(1, 16, ill).list(1, 17, ill), nil},
		"two beats lost by the merge":            {fresh().write(Register, 0, 0, Acked).write(beat, 2, 12, Acked).write(beat, 2, 15, Acked).cut(1, 11, map[int]int{2: 1}).list(1, 21.9, ill), []Kind{Unhealthy}},
		"ghost on the other side":                {fresh().life(5).write(Deregister, 0, 8, Acked).cut(7, 20, map[int]int{2: 1}).list(2, 25, ill), nil},
		"ghost after the heal":                   {fresh().life(5).write(Deregister, 0, 8, Acked).cut(7, 20, map[int]int{2: 1}).list(2, 31, ill), []Kind{ghost}},
		"an end that comes late":                 {fresh().life(5).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 10, Acked).list(1, 13), nil},
		"an end that cannot come so late":        {fresh().life(5).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 20, Acked).list(1, 23), []Kind{lost, emptyList}},
		"an end that slept":                      {fresh().life(5).sleep(1, 7, 19).write(Deregister, 1, 8, maybe).write(Deregister, 0, 9, Acked).write(Register, 0, 20, Acked).list(1, 33), nil},
		"all died":                               {withOther().life(5).wipe(8).list(1, 9), nil},
		"all died before":                        {withOther().life(5).wipe(8).write(beat, 0, 10, Acked).list(1, 12, other), []Kind{lost}},
		"persistent, all died":                   {newTale(true).write(Register, 0, 0, Acked).wipe(8).list(1, 9), []Kind{lostPersistent, emptyList}},
		"disabled":                               {fresh().disabled().life(5).list(1, 2), nil},
		"disabled, and listed":                   {fresh().disabled().life(5).list(1, 2, well), []Kind{exposed}},
		"an edit":                                {fresh().life(5).edit(0, 6, Acked).list(1, 6.5, well).list(1, 7.5, first), nil},
		"an edit that is not shown":              {fresh().life(5).edit(0, 6, Acked).list(1, 7.5, well), []Kind{lostEdit}},
		"an edit that is undone":                 {fresh().life(5).edit(0, 6, Acked).edit(1, 7, Acked).list(1, 8.5, next).list(2, 9, first), []Kind{lostEdit}},
		"an edit that comes late":                {fresh().life(5).edit(0, 6, maybe).edit(1, 7, Acked).list(1, 9, first), nil},
		"an edit that may be ended":              {fresh().life(5).edit(0, 6, Acked).list(1, 7.5, first).write(Deregister, 2, 8, maybe).list(1, 9.5, well), nil},
		"an edit that nobody made":               {fresh().life(5).edit(0, 6, Acked).list(1, 7.5, next), []Kind{torn}},
		"contents that do not fit":               {fresh().life(5).list(1, 7.5, ListedInstance{ID: 0, healthy: true, torn: true}), []Kind{torn}},
		"an edit does not keep alive":            {fresh().life(0).edit(0, 20, Acked).list(1, 36, first), []Kind{notExpired}},
		"a deregistration in flight":             {fresh().life(5).pending(Deregister, 6).list(1, 7), nil},
		"official client":                        {fresh().managed().life(0).list(1, 300, well), nil},
		"official client, lost":                  {fresh().managed().life(0).list(1, 300), []Kind{lost, emptyList}},
		"official client, unhealthy":             {fresh().managed().life(0).list(1, 300, ill), []Kind{Unhealthy}},
		"Java, not listed yet":                   {fresh().java().life(5).list(0, 3.9), nil},
		"Java, lost":                             {fresh().java().life(5).list(0, 4.1), []Kind{lost, emptyList}},
		"config lost":                            {config().list(1, 300), []Kind{lostPersistent, emptyList}},
		"config stale":                           {config().edit(0, 5, Acked).list(1, 7, well), []Kind{lostEdit}},
		"config back after its removal":          {config().write(Deregister, 0, 5, Acked).list(1, 7, well), []Kind{ghost}},
		"config published late":                  {config().edit(0, 4, maybe).write(Deregister, 0, 5, Acked).list(1, 7, first), nil},
		"config lost while its Java node starts": {config().java().away(1, 5, 9, false).list(1, 7), nil},
		"persistent stays":                       {newTale(true).write(Register, 0, 0, Acked).list(1, 300, ill), nil},
		"persistent lost":                        {newTale(true).write(Register, 0, 0, Acked).list(1, 300), []Kind{lostPersistent, emptyList}},
		"persistent ghost":                       {newTale(true).write(Register, 0, 0, Acked).write(Deregister, 1, 9, Acked).list(1, 300, ill), []Kind{ghost}},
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
