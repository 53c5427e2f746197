package events

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/logging"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/sys/wake"
)

// Options configure a [Recorder].
type Options struct {
	Dir      string
	Node     string // host:port of this node
	MaxBytes int64  // 0 stores nothing
	MaxAge   time.Duration
	// MinFree is the free disk space that the store of services and configs needs. Events stop well
	// before it is reached.
	MinFree   int64
	FreeSpace func(dir string) (int64, error) // default files.Free
	Logger    *slog.Logger                    // may be nil
}

const (
	flushEvery = 100 * time.Millisecond
	maxQueue   = 1 << 15 // events per class
	logEvery   = time.Minute
)

// Recorder records the events of one node. It is safe for concurrent use. A nil Recorder records
// nothing.
type Recorder struct {
	opt        Options
	queues     [numClasses]queue
	deliveries deliveryTracker
	store      *store
	searches   chan struct{} // semaphore
	spare      sync.Pool     // of *[]Event: buffers for queues and batches, until the GC takes them after a burst

	onConfigChange atomic.Pointer[func(Change, []Subscriber)]

	stored, throttled, dropped atomic.Uint64
	bytes                      atomic.Int64 // of the store, which is locked while a file hangs

	mu          sync.Mutex // held by a flush
	throttle    throttle
	subscribers []*func(Event)
	uniqueID    ID
	logLimit    logging.Limiter
	overdue     <-chan struct{} // closed when a write that has timed out returns
}

type queue struct {
	mu      sync.Mutex
	events  []Event
	dropped int
}

func (q *queue) countDrop() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped++
}

// Open returns a recorder with the events of earlier runs. Call [Recorder.Run], and [Recorder.Close]
// at the end. Trouble with the disk is logged, and never stops a node.
func Open(opt Options) *Recorder {
	if opt.Logger == nil {
		opt.Logger = slog.New(slog.DiscardHandler)
	}
	r := &Recorder{
		opt: opt, store: openStore(opt), searches: make(chan struct{}, maxSearches),
		uniqueID: Identify(opt.Node).And(uint64(time.Now().UnixNano())),
	}
	r.bytes.Store(r.store.size())
	return r
}

// Record queues an event, or counts it as dropped if the queue is full. It does not block.
func (r *Recorder) Record(e Event) {
	if r == nil {
		return
	}
	q := &r.queues[e.class()]
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.events) == maxQueue {
		q.dropped++
		return
	}
	if q.events == nil {
		q.events = r.takeBuffer()
	}
	q.events = append(q.events, e)
}

// takeBuffer returns an empty list, which may be nil.
func (r *Recorder) takeBuffer() []Event {
	if spare, ok := r.spare.Get().(*[]Event); ok {
		return *spare
	}
	return nil
}

// recycle keeps a list for [Recorder.takeBuffer].
func (r *Recorder) recycle(list []Event) {
	if list != nil {
		clear(list)
		r.spare.Put(new(list[:0]))
	}
}

// Subscribe calls f with each event of this node, before damping and rate limits, one call at a time.
// f must not block or search.
func (r *Recorder) Subscribe(f func(Event)) (cancel func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.subscribers = append(r.subscribers, &f)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.subscribers = slices.DeleteFunc(r.subscribers, func(s *func(Event)) bool { return s == &f })
	}
}

// Run stores the queued events until ctx ends. It polls, because waking it would cost a caller more
// than the rest of Record.
func (r *Recorder) Run(ctx context.Context) {
	tick := wake.NewTicker(flushEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r.flush(false)
		case <-ctx.Done():
			return
		}
	}
}

// Flush passes the queued events to the subscribers and the disk now.
func (r *Recorder) Flush() { r.flush(false) }

// Close stores what is queued or held back. Later events are not stored.
func (r *Recorder) Close() {
	if responds := r.flush(true); responds {
		detach(diskTimeout, r.store.close)
	}
}

// flush stores the queued events. If final is set, it also stores what is not due yet. It
// returns false if the files hang.
func (r *Recorder) flush(final bool) (responds bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, e := range r.deliveries.finished(now) {
		r.Record(e)
	}
	batch := r.throttle.release(now, final)
	for c := range numClasses {
		batch = r.drain(c, now, batch)
	}
	summaries := r.throttle.summaries(now, final)
	for i := range summaries {
		r.complete(&summaries[i])
	}
	batch = append(batch, summaries...)
	unwritten, err := r.write(batch, now)
	for _, e := range unwritten {
		if e.Kind == Omitted { // try again later
			r.throttle.omit(gap{e.Cause, e.Of, e.Resource}, e.Count, e.Time)
			continue
		}
		r.drop(Disk, 1, now, err)
	}
	if r.hung() { // the write may still read the batch
		return false
	}
	r.recycle(batch)
	return true
}

// drain empties the queue of a class, and appends the events that are to be stored to batch.
func (r *Recorder) drain(c class, now time.Time, batch []Event) []Event {
	q := &r.queues[c]
	q.mu.Lock()
	queued, dropped := q.events, q.dropped
	q.events, q.dropped = nil, 0
	q.mu.Unlock()
	for i := range queued {
		e := &queued[i]
		r.complete(e)
		for _, f := range r.subscribers {
			(*f)(e.withoutAudience())
		}
		if r.throttle.admit(e, now) {
			if batch == nil {
				batch = r.takeBuffer()
			}
			batch = append(batch, *e)
		} else {
			r.throttled.Add(1)
		}
	}
	if dropped > 0 {
		r.drop(QueueFull, dropped, now, nil)
	}
	r.recycle(queued)
	return batch
}

// complete sets the fields that the caller of Record need not.
func (r *Recorder) complete(e *Event) {
	e.Node, e.IP, e.Source = r.opt.Node, ipaddr.Canonical(e.IP), e.Source.Unmap().WithZone("")
	e.Time = time.UnixMicro(e.Time.UnixMicro()).UTC()
	if e.ID == 0 {
		r.uniqueID = r.uniqueID.And(1)
		e.ID = r.uniqueID
	}
	if e.Details == nil {
		e.Details = &noDetails
	}
}

// drop accounts for lost events: in the metrics, on the timeline and in the log.
func (r *Recorder) drop(cause Cause, n int, now time.Time, err error) {
	total := r.dropped.Add(uint64(n))
	r.throttle.omit(gap{cause: cause}, n, now)
	if r.logLimit.Allow(now, logEvery) {
		r.opt.Logger.Warn("events were dropped from the timeline", "cause", cause, "total", total, "err", err)
	}
}

// Stats holds counters since startup, for metrics.
type Stats struct {
	Stored    uint64
	Throttled uint64 // held back by damping or a rate limit
	Dropped   uint64 // at a full queue, or because the disk failed
	Bytes     int64  // on the disk now
}

// Stats returns the current counters.
func (r *Recorder) Stats() Stats {
	return Stats{Stored: r.stored.Load(), Throttled: r.throttled.Load(), Dropped: r.dropped.Load(), Bytes: r.bytes.Load()}
}
