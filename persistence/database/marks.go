package database

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"nactor/internal/sys/files"
)

// Nacos's tables have no column for [configs.Config].Direct. A version that is not direct therefore gets
// a mark after its address in config_info.src_ip, which any other server replaces with its next write.
// The rows from before there were marks have none, and are recognized by their time.

const indirectMark = "*"

// loadMarksSince reads the time after which a row without a mark is direct. If this node has not
// chosen it yet, no row is direct until [Store.beginMarks].
func (s *Store) loadMarksSince() (found bool) {
	text, _ := os.ReadFile(s.marksFile()) // without it, the node merely recognizes fewer hotfixes
	since, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		since = math.MaxInt64
	}
	s.marksSince.Store(since)
	return err == nil
}

// beginMarks makes the rows that are written from now on subject to marks. It goes by the newest row,
// because the column has only seconds, and other servers have other clocks.
func (s *Store) beginMarks() error {
	all, err := s.copy.Load()
	if err != nil {
		return err
	}
	newest := time.Now().AddDate(0, 0, -1).UnixMilli() // older rows may still arrive, from a dump
	for _, e := range all {
		if e.Main != nil {
			newest = max(newest, e.Main.Modified)
		}
	}
	since := min(newest, time.Now().Add(time.Minute).UnixMilli()) // a row may have a wrong date
	s.marksSince.Store(since)
	return files.WriteAtomic(s.marksFile(), strconv.AppendInt(nil, since, 10), 0o600)
}

func (s *Store) marksFile() string { return filepath.Join(s.opt.CopyDir, "marks-since") }
