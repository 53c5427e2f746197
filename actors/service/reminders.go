package service

import (
	"sync"
	"time"

	"github.com/tidwall/btree"

	"nactor/internal/naming"
)

// reminderGap is the shortest time between two reminders of a service, and between two runs of the timer
// for those that are queued. Timeouts that fall close together then cost one goroutine, and one pass over
// the instances.
const reminderGap = 200 * time.Millisecond

// reminders are timers that survive passivation, at most one for each service. They share one
// runtime timer, because a timer for each service would take 10% more memory.
type reminders struct {
	now  func() naming.Instant
	fire func(*entry)

	mu    sync.Mutex
	queue *btree.BTreeG[due]
	timer *time.Timer // for the earliest; nil before the first use
}

type due struct {
	at    naming.Instant
	entry *entry
}

func newReminders(now func() naming.Instant, fire func(*entry)) *reminders {
	earlier := func(a, b due) bool { return a.at < b.at || a.at == b.at && a.entry.key.Compare(b.entry.key) < 0 }
	return &reminders{now: now, fire: fire, queue: btree.NewBTreeGOptions(earlier, btree.Options{NoLocks: true})}
}

// set makes the reminder of a service due at the given instant, unless it is due earlier. It never
// postpones one: frequent messages would keep it from firing.
func (r *reminders) set(e *entry, at naming.Instant) {
	if current := naming.Instant(e.reminder.Load()); current != 0 && current <= at {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delete(e)
	e.reminder.Store(int64(at))
	r.queue.Set(due{at, e})
	if first, _ := r.queue.Min(); first.entry == e {
		r.reset(at)
	}
}

// cancel removes the reminder of a service, if it has one.
func (r *reminders) cancel(e *entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delete(e)
}

func (r *reminders) delete(e *entry) {
	if at := e.reminder.Swap(0); at != 0 {
		r.queue.Delete(due{naming.Instant(at), e})
	}
}

func (r *reminders) reset(at naming.Instant) {
	after := max(0, at.Since(r.now()))
	if r.timer == nil {
		r.timer = time.AfterFunc(after, r.fireDue)
		return
	}
	r.timer.Reset(after)
}

func (r *reminders) fireDue() {
	var all []*entry
	r.mu.Lock()
	now := r.now()
	first, more := r.queue.Min()
	for ; more && first.at <= now; first, more = r.queue.Min() {
		r.queue.PopMin()
		first.entry.reminder.Store(0)
		all = append(all, first.entry)
	}
	if more {
		r.reset(max(first.at, now.Add(reminderGap)))
	}
	r.mu.Unlock()
	for _, e := range all {
		r.fire(e)
	}
}

func (h *Host) reminders(e *entry) *reminders { return h.directory.shard(int(e.partition)).reminders }

// remind is called when the reminder of a service is due.
func (h *Host) remind(e *entry) {
	if turn := naming.Instant(e.nextTurn.Load()); turn > h.cfg.Clock.Now() {
		h.reminders(e).set(e, turn)
	} else if _, ok := e.reserveSlot(); ok {
		h.notify(e, reminder{})
	}
}
