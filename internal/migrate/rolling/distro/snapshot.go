package distro

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/sys/files"
)

// Snapshot is the state of [PersistentGroup] after an entry of its log. A Java node that starts with
// it applies only later entries.
//
// A node that starts without one replays the whole log, and takes the deletion of a service for a new
// one: it removes the service's current instances in the whole cluster.
type Snapshot struct {
	Store       Store
	Index, Term uint64
	Peers       []string // raft addresses
}

// The archive in a snapshot has the files of the store in one directory.
const (
	snapshotArchive = "naming_persistent.zip"
	snapshotRoot    = "naming_persistent/"
)

// snapshotTime is the modification time of the files that Nactor writes to a raft directory. A later
// one means that Java has run.
var snapshotTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// write stores the snapshot in the directory of the raft group, as JRaft does.
func (s *Snapshot) write(groupDir string) error {
	archive, err := s.Store.zip()
	if err != nil {
		return err
	}
	dir := filepath.Join(groupDir, "snapshot", fmt.Sprint("snapshot_", s.Index))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, content := range map[string][]byte{snapshotArchive: archive, "__raft_snapshot_meta": s.meta()} {
		name = filepath.Join(dir, name)
		if err := errors.Join(files.WriteAtomic(name, content, 0o600), os.Chtimes(name, snapshotTime, snapshotTime)); err != nil {
			return err
		}
	}
	return nil
}

// meta returns JRaft's description of the snapshot: the name of a protobuf type and a message, each
// after its length. The archive is listed without a checksum, which is optional.
func (s *Snapshot) meta() (b []byte) {
	position := appendBytes(appendVarint(appendVarint(nil, 1, s.Index), 2, s.Term), 3, s.Peers...)
	message := appendBytes(appendBytes(nil, 1, position), 2, encodeStrings([]string{snapshotArchive, ""}))
	for _, part := range [][]byte{[]byte("jraft.LocalSnapshotPbMeta"), message} {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(part))), part...)
	}
	return b
}

// zip returns the store as the archive of a snapshot. It is not compressed, which would delay a stop.
func (s Store) zip() ([]byte, error) {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for name, content := range s {
		// Java needs the size of an uncompressed file before its content, and only CreateRaw puts it there.
		size := uint64(len(content))
		w, err := archive.CreateRaw(&zip.FileHeader{
			Name: snapshotRoot + name, CRC32: crc32.ChecksumIEEE(content), CompressedSize64: size, UncompressedSize64: size,
		})
		if err == nil {
			_, err = w.Write(content)
		}
		if err != nil {
			return nil, err
		}
	}
	err := archive.Close()
	return b.Bytes(), err
}

// unzipStore is the inverse of [Store.zip].
func unzipStore(b []byte) (Store, error) {
	archive, err := zip.NewReader(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return nil, err
	}
	s := Store{}
	for _, f := range archive.File {
		name, inRoot := strings.CutPrefix(f.Name, snapshotRoot)
		if !inRoot || !filepath.IsLocal(name) || f.FileInfo().IsDir() {
			continue
		}
		r, err := f.Open()
		if err == nil {
			s[name], err = io.ReadAll(r)
			r.Close()
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	return s, nil
}
