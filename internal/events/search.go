package events

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"math"
	"slices"
	"strconv"
	"time"

	"nactor/internal/errdefs"
)

const (
	maxSearches = 2                       // at once on a node
	searchTime  = 1500 * time.Millisecond // less than another node waits
	pageTime    = time.Second             // after which a search returns what it has
)

// request is a search of one node. It is in one of three modes.
type request struct {
	Filter Filter
	Limit  int

	Before position // the newest events before this one
	After  int64    // if set instead: the first events with a greater Seq
	Copies []wanted // if set instead: the copies of these facts
}

type wanted struct {
	ID   ID
	Time int64 // Unix µs; copies are within MergeWindow of it
}

// result is the response to a [request].
type result struct {
	Events []Event
	// Horizon is the position down to which Events is complete, or zero if it has all.
	Horizon position
	Head    int64 // the Seq up to which the node has searched
	More    bool  // it has events after Head
}

var latest = position{Time: math.MaxInt64}

// Answer executes another node's search; see [Peer].
func (r *Recorder) Answer(ctx context.Context, query []byte) ([]byte, error) {
	var q request
	if err := json.Unmarshal(query, &q); err != nil {
		return nil, err
	}
	res, err := r.search(ctx, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(res)
}

// Latest returns this node's newest events of some kinds, newest first, without merging copies.
func (r *Recorder) Latest(ctx context.Context, limit int, kinds ...Kind) ([]Event, error) {
	if r == nil {
		return nil, nil
	}
	res, err := r.search(ctx, request{Filter: Filter{Kinds: kinds}, Limit: limit, Before: latest})
	slices.SortFunc(res.Events, func(a, b Event) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.Seq, a.Seq)) })
	return res.Events, err
}

// search searches this node's events, including all that were recorded before the call.
func (r *Recorder) search(ctx context.Context, q request) (result, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	select {
	case r.searches <- struct{}{}:
	case <-ctx.Done():
		return result{}, errdefs.Unavailable("too many searches of events are running; try again")
	}
	var res result
	err := errHung
	overdue := detach(searchTime+diskTimeout, func() {
		defer func() { <-r.searches }()
		if responds := r.flush(false); responds {
			res, err = r.scanStore(ctx, q, began)
		}
	})
	if overdue != nil {
		return result{}, errHung
	}
	return res, err
}

func (r *Recorder) scanStore(ctx context.Context, q request, began time.Time) (result, error) {
	if oldest := began.Add(-r.opt.MaxAge); q.Filter.Since.Before(oldest) {
		q.Filter.Since = oldest
	}
	s := scan{ctx: ctx, store: r.store, matcher: newMatcher(q.Filter), limit: min(max(q.Limit, 1), maxCopies)}
	extents, head := r.store.snapshot()
	extents = s.relevant(extents)
	res := result{Head: head}
	switch {
	case len(q.Copies) > 0:
		res.Events = s.copies(extents, q.Copies)
	case q.After != 0:
		res.Events, res.More = s.after(extents, q.After)
		if res.More {
			res.Head = res.Events[len(res.Events)-1].Seq
		}
	default:
		res.Events, res.Horizon = s.before(extents, q.Before, began.Add(pageTime))
	}
	return res, s.err
}

// scan is a search in progress.
type scan struct {
	*matcher
	ctx   context.Context
	store *store
	limit int
	buf   bytes.Buffer
	err   error
}

// relevant returns the extents that can have matches, by their class and time.
func (s *scan) relevant(all []extent) []extent {
	var searched [numClasses]bool
	for c := range numClasses {
		searched[c] = s.searches(c)
	}
	return slices.DeleteFunc(all, func(x extent) bool {
		tooNew := !s.Until.IsZero() && x.oldest > s.Until.UnixMicro()
		return !searched[x.class] || x.newest < s.Since.UnixMicro() || tooNew
	})
}

// lines returns the complete lines of an extent that may match. They are valid until the next call.
func (s *scan) lines(x extent) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var data []byte
		if s.err = cmp.Or(s.err, s.ctx.Err()); s.err == nil {
			data, s.err = s.store.read(x, &s.buf)
		}
		if !s.mayOccur(x.class, data) {
			return
		}
		for text := range bytes.Lines(data) {
			if s.mayOccur(x.class, text) && bytes.HasSuffix(text, newline) && !yield(text) {
				return
			}
		}
	}
}

// before returns the newest matches before a position, and the horizon. Events can be stored late, so
// the times of segments overlap.
func (s *scan) before(extents []extent, end position, deadline time.Time) (found []Event, horizon position) {
	if !s.Until.IsZero() && s.Until.UnixMicro() < end.Time {
		end = position{Time: s.Until.UnixMicro() + 1}
	}
	slices.SortFunc(extents, func(a, b extent) int { return cmp.Compare(b.newest, a.newest) })
	for _, x := range extents {
		if x.newest < horizon.Time {
			break
		}
		if x.oldest > end.Time {
			continue
		}
		if rest := (position{Time: x.newest + 1}); rest.compare(end) < 0 && time.Now().After(deadline) {
			return found, rest
		}
		for _, line := range slices.Backward(slices.Collect(s.lines(x))) {
			if _, at, ok := header(line); !ok || at.compare(end) >= 0 || at.compare(horizon) <= 0 {
				continue
			}
			e, ok := s.decode(line)
			if !ok {
				continue
			}
			i, _ := slices.BinarySearchFunc(found, e, newestFirst)
			found = slices.Insert(found, i, e)
			if len(found) >= s.limit {
				found, horizon = found[:s.limit], found[s.limit-1].position()
			}
		}
	}
	return found, horizon
}

// after returns the first matches that were stored after a Seq, and whether there are more.
func (s *scan) after(extents []extent, seq int64) (found []Event, more bool) {
	var counts [numClasses]int
	for _, x := range extents {
		if x.lastSeq <= seq || counts[x.class] > s.limit {
			continue
		}
		for line := range s.lines(x) {
			if stored, _, ok := header(line); !ok || stored <= seq || counts[x.class] > s.limit {
				continue
			}
			if e, ok := s.decode(line); ok {
				found = append(found, e)
				counts[x.class]++
			}
		}
	}
	slices.SortFunc(found, func(a, b Event) int { return cmp.Compare(a.Seq, b.Seq) })
	return found[:min(len(found), s.limit)], len(found) > s.limit
}

// copies returns the matches that have one of the IDs. Each page makes it visit all events within
// [MergeWindow], so it parses only their IDs.
func (s *scan) copies(extents []extent, list []wanted) (found []Event) {
	ids := map[ID]bool{}
	for _, w := range list {
		ids[w.ID] = true
	}
	window := MergeWindow.Microseconds()
	for _, x := range extents {
		near := func(w wanted) bool { return x.oldest-window <= w.Time && w.Time <= x.newest+window }
		if !slices.ContainsFunc(list, near) {
			continue
		}
		for line := range s.lines(x) {
			var id ID
			if id.UnmarshalText(field(line, `id":"`)) != nil || !ids[id] || len(found) == s.limit {
				continue
			}
			if e, ok := s.decode(line); ok {
				found = append(found, e)
			}
		}
	}
	return found
}

var newline = []byte{'\n'}

// header returns the first fields of a line, or false if the line is torn or damaged.
func header(text []byte) (seq int64, at position, ok bool) {
	rest, isEvent := bytes.CutPrefix(text, []byte(`{"seq":`))
	digits, rest, _ := bytes.Cut(rest, []byte{','})
	seq, seqErr := strconv.ParseInt(string(digits), 10, 64)
	var t time.Time
	timeErr := t.UnmarshalText(field(rest, `time":"`))
	idErr := at.ID.UnmarshalText(field(rest, `id":"`))
	at.Time = t.UnixMicro()
	return seq, at, isEvent && cmp.Or(seqErr, timeErr, idErr) == nil && bytes.HasSuffix(text, newline)
}

// field returns the string that follows the first occurrence of a key, without unescaping it. Keys
// are given without their opening quote: so frequent a first byte makes the search slow.
func field(text []byte, key string) []byte {
	_, rest, _ := bytes.Cut(text, []byte(key))
	value, _, _ := bytes.Cut(rest, []byte{'"'})
	return value
}
