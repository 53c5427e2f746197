package events

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/sys/files"
)

// Each class is a directory of segments: files of JSON lines in the order of their Seq. A segment is
// named FIRSTSEQ.jsonl while it is written, and then LASTSEQ_OLDEST_NEWEST.jsonl (times in Unix µs),
// which is all the index there is. Nothing is synced, and nothing is appended after a restart or a
// failed write, so a torn line is always the last of its segment. Readers skip it.
const (
	segmentSuffix  = ".jsonl"
	sealedName     = "%d_%d_%d" + segmentSuffix
	maxSegment     = 1 << 20
	maxSegmentAge  = 24 * time.Hour
	blockSize      = 4 << 10  // what the smallest file takes
	freeSpaceSlack = 64 << 20 // beyond [Options].MinFree
)

type segment struct {
	path           string
	size           int64
	lastSeq        int64
	oldest, newest int64 // Unix µs
}

func (s *segment) include(seq, at int64) {
	s.lastSeq, s.oldest, s.newest = max(s.lastSeq, seq), min(s.oldest, at), max(s.newest, at)
}

// series is the segments of one class.
type series struct {
	dir      string
	budget   int64
	segments []*segment // oldest first
	used     int64      // by the sealed segments
	bytes    int64      // in all segments
	file     *os.File   // of the last segment, or nil if that is sealed
	openedAt time.Time

	// Buffers of a write.
	line  Event
	lines bytes.Buffer
}

// store holds the events of one node.
type store struct {
	opt Options

	mu     sync.RWMutex // readers hold it too, so that no file is renamed under them
	series [numClasses]series
	seq    int64
	closed bool
}

func openStore(opt Options) *store {
	if opt.FreeSpace == nil {
		opt.FreeSpace = files.Free
	}
	s := &store{opt: opt, seq: time.Now().UnixMicro()}
	for c := range s.series {
		l := &s.series[c]
		l.dir, l.budget = filepath.Join(opt.Dir, classes[c].dir), opt.MaxBytes/100*classes[c].percent
		if err := l.load(); err != nil {
			opt.Logger.Warn("earlier events cannot be read", "err", err)
		}
		if n := len(l.segments); n > 0 {
			s.seq = max(s.seq, l.segments[n-1].lastSeq)
		}
	}
	return s
}

// load lists the segments of earlier runs, and seals those that were being written.
func (l *series) load() (err error) {
	entries, err := os.ReadDir(l.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		info, infoErr := entry.Info()
		if infoErr != nil || !strings.HasSuffix(entry.Name(), segmentSuffix) {
			continue
		}
		seg := &segment{path: filepath.Join(l.dir, entry.Name()), size: info.Size()}
		if n, _ := fmt.Sscanf(entry.Name(), sealedName, &seg.lastSeq, &seg.oldest, &seg.newest); n != 3 {
			if scanErr := seg.scan(); scanErr != nil {
				err = scanErr
				continue
			}
			seg.rename()
		}
		l.segments, l.used = append(l.segments, seg), l.used+max(seg.size, blockSize)
		l.bytes += seg.size
	}
	slices.SortFunc(l.segments, func(a, b *segment) int { return cmp.Compare(a.lastSeq, b.lastSeq) })
	return err
}

// scan reads from a segment what its name does not say.
func (s *segment) scan() error {
	data, err := os.ReadFile(s.path)
	s.lastSeq, s.oldest, s.newest = 0, math.MaxInt64, 0
	for line := range bytes.Lines(data) {
		if seq, at, ok := header(line); ok {
			s.include(seq, at.Time)
		}
	}
	return err
}

// rename gives a segment its final name. If that fails, the next start scans it.
func (s *segment) rename() {
	path := filepath.Join(filepath.Dir(s.path), fmt.Sprintf(sealedName, s.lastSeq, s.oldest, s.newest))
	if os.Rename(s.path, path) == nil {
		s.path = path
	}
}

// append stores events and removes old ones. It returns those that it could not write, and why.
func (s *store) append(batch []Event, now time.Time) (unwritten []Event, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, nil
	}
	for c := range s.series {
		defer s.series[c].prune(now, s.opt.MaxAge)
	}
	if len(batch) == 0 || s.opt.MaxBytes == 0 {
		return nil, nil
	}
	if err := s.checkSpace(); err != nil {
		return batch, err
	}
	var byClass [numClasses][]*Event
	for i := range batch {
		e := &batch[i]
		s.seq = max(s.seq+1, now.UnixMicro())
		e.Seq = s.seq
		class := e.class()
		byClass[class] = append(byClass[class], e)
	}
	for c, list := range byClass {
		rest, writeErr := s.series[c].write(list, now)
		for _, e := range rest {
			unwritten = append(unwritten, *e)
		}
		err = cmp.Or(err, writeErr)
	}
	return unwritten, err
}

func (s *store) checkSpace() error {
	if err := os.MkdirAll(s.opt.Dir, 0o700); err != nil {
		return err
	}
	need := s.opt.MinFree + freeSpaceSlack
	if free, err := s.opt.FreeSpace(s.opt.Dir); err == nil && free < need {
		return fmt.Errorf("%s has %d bytes free, and events are stored only above %d: free some space", s.opt.Dir, free, need)
	}
	return nil
}

// segmentSize is small enough that removing a segment frees only a part of the budget.
func (l *series) segmentSize() int64 { return min(maxSegment, max(blockSize, l.budget/8)) }

// write appends events, and returns the rest of them if that fails.
func (l *series) write(list []*Event, now time.Time) (rest []*Event, err error) {
	const writeSize = 32 << 10
	lines := &l.lines
	encoder := json.NewEncoder(lines)
	for len(list) > 0 {
		seg, err := l.active(list[0].Seq, now)
		if err != nil {
			return list, err
		}
		lines.Reset()
		n := 0
		for ; n < len(list) && lines.Len() < writeSize && seg.size+int64(lines.Len()) < l.segmentSize(); n++ {
			if l.line = *list[n]; l.line.Details == &noDetails {
				l.line.Details = nil // spares the encoder a look at each field
			}
			if encoder.Encode(&l.line) == nil { // it fails only for a time or number that JSON lacks
				seg.include(list[n].Seq, list[n].Time.UnixMicro())
			}
		}
		written, err := l.file.Write(lines.Bytes())
		seg.size += int64(written)
		l.bytes += int64(written)
		if err != nil || seg.size >= l.segmentSize() {
			l.seal()
		}
		if err != nil {
			return list[bytes.Count(lines.Bytes()[:written], newline):], err
		}
		list = list[n:]
	}
	return nil, nil
}

// active returns the segment to append to.
func (l *series) active(firstSeq int64, now time.Time) (*segment, error) {
	if l.file == nil {
		if err := os.MkdirAll(l.dir, 0o700); err != nil {
			return nil, err
		}
		path := filepath.Join(l.dir, fmt.Sprint(firstSeq, segmentSuffix))
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return nil, err
		}
		l.file, l.openedAt = file, now
		l.segments = append(l.segments, &segment{path: path, oldest: math.MaxInt64})
	}
	return l.segments[len(l.segments)-1], nil
}

func (l *series) seal() {
	if l.file == nil {
		return
	}
	l.file.Close() // every write has been checked
	l.file = nil
	seg := l.segments[len(l.segments)-1]
	seg.rename()
	l.used += max(seg.size, blockSize)
}

// prune removes the oldest segments until the rest, and a full active one, are within the limits.
func (l *series) prune(now time.Time, maxAge time.Duration) {
	if now.Sub(l.openedAt) > min(maxSegmentAge, maxAge) {
		l.seal()
	}
	for len(l.segments) > 1 || len(l.segments) == 1 && l.file == nil {
		seg := l.segments[0]
		expired := now.Sub(time.UnixMicro(seg.lastSeq)) > maxAge
		if !expired && l.used+l.segmentSize() <= l.budget {
			return
		}
		os.Remove(seg.path) // if that fails, the next start finds it again
		l.segments, l.used = l.segments[1:], l.used-max(seg.size, blockSize)
		l.bytes -= seg.size
	}
}

func (s *store) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for c := range s.series {
		s.series[c].seal()
	}
}

func (s *store) size() (n int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for c := range s.series {
		n += s.series[c].bytes
	}
	return n
}

// extent is a segment as it was when a search began.
type extent struct {
	segment
	class   class
	current *segment
}

// snapshot returns all segments, by class and oldest first, and the last Seq in them.
func (s *store) snapshot() (list []extent, head int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for c := range numClasses {
		for _, seg := range s.series[c].segments {
			list = append(list, extent{*seg, c, seg})
		}
	}
	return list, s.seq
}

// read returns the content of an extent in buf, or nothing if it has been removed.
func (s *store) read(x extent, buf *bytes.Buffer) ([]byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	file, err := os.Open(x.current.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	buf.Reset()
	buf.Grow(int(x.size) + bytes.MinRead)
	_, err = buf.ReadFrom(io.LimitReader(file, x.size))
	return buf.Bytes(), err
}
