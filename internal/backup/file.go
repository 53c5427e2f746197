package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"
	"time"

	"nactor/internal/sys/textfile"
)

// A backup is gzipped JSON Lines: a [Header], the objects, and a [Trailer] that makes truncation
// and modification detectable.

// Header is the first line of a backup.
type Header struct {
	Version int       `json:"version"`
	Server  string    `json:"server"`
	Taken   time.Time `json:"taken"`
}

// version is the file format version. Older releases cannot restore a file with a higher one.
const version = 1

// Trailer is the last line of a backup.
type Trailer struct {
	Objects int      `json:"objects"`
	Omitted []string `json:"lacks,omitempty"` // data that could not be read from the server
	SHA256  string   `json:"sha256"`          // of all preceding lines
}

type line struct {
	Header *Header `json:"nactorBackup,omitempty"`
	*Object
	Trailer *Trailer `json:"end,omitempty"`
}

// Writer writes a backup.
type Writer struct {
	zip     *gzip.Writer
	out     io.Writer
	sum     hash.Hash
	trailer Trailer
}

// NewWriter starts a backup of a server and writes its header.
func NewWriter(w io.Writer, server string, taken time.Time) (*Writer, error) {
	b := &Writer{zip: gzip.NewWriter(w), sum: sha256.New()}
	b.out = io.MultiWriter(b.zip, b.sum)
	return b, b.write(line{Header: &Header{version, server, taken.UTC().Truncate(time.Second)}})
}

func (b *Writer) write(l line) error {
	e := json.NewEncoder(b.out)
	e.SetEscapeHTML(false)
	return e.Encode(l)
}

// Add writes an object, without a [User.Binding].
func (b *Writer) Add(o *Object) error {
	b.trailer.Objects++
	if u := o.User; u != nil {
		o = &Object{User: &User{Name: u.Name, Hash: u.Hash, Roles: u.Roles}}
	}
	return b.write(line{Object: o})
}

// NoteOmitted records data that exists on the server but is missing from the backup.
func (b *Writer) NoteOmitted(what string) { b.trailer.Omitted = append(b.trailer.Omitted, what) }

// Close writes the trailer, without which the backup is invalid.
func (b *Writer) Close() error {
	b.trailer.SHA256 = hex.EncodeToString(b.sum.Sum(nil))
	if err := b.write(line{Trailer: &b.trailer}); err != nil {
		return err
	}
	return b.zip.Close()
}

// maxLine limits the size of an object in a backup. It exceeds anything that a server accepts.
const maxLine = 64 << 20

// Read yields the objects of a backup. It stops with an error if the file is corrupt or has a newer
// format. The checksum is verified last, so the file is known to be intact only after it has been
// read to the end.
func Read(r io.Reader) iter.Seq2[*Object, error] {
	return func(yield func(*Object, error) bool) {
		text, err := decompress(r)
		if err != nil {
			yield(nil, fmt.Errorf("not a backup file: %w", err))
			return
		}
		lines := bufio.NewScanner(textfile.Reader(text))
		lines.Buffer(nil, maxLine)
		sum, objects := sha256.New(), 0
		for lineNo := 1; lines.Scan(); lineNo++ {
			var l line
			if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
				if lines.Err() != nil { // a partial line before a read error
					break
				}
				if lineNo == 1 {
					err = errors.New("not a backup file: the first line is not a JSON header")
				} else {
					err = fmt.Errorf("line %d is corrupt: %w", lineNo, err)
				}
				yield(nil, err)
				return
			}
			switch {
			case lineNo == 1 && (l.Header == nil || l.Header.Version < 1):
				yield(nil, errors.New("not a backup file: the first line is not a backup header"))
				return
			case lineNo == 1 && l.Header.Version > version:
				yield(nil, fmt.Errorf("written by a newer release; restore it with that one: "+
					"the backup has format version %d, and this release supports %d", l.Header.Version, version))
				return
			case l.Trailer != nil:
				switch {
				case l.Trailer.SHA256 != hex.EncodeToString(sum.Sum(nil)) || l.Trailer.Objects != objects:
					yield(nil, errors.New("the backup is corrupt or was modified: checksum mismatch"))
				case hasTrailingData(lines):
					yield(nil, errors.New("the backup is corrupt: unexpected data after the trailer"))
				case lines.Err() != nil:
					yield(nil, fmt.Errorf("the end of the backup was truncated or is corrupt: %w", lines.Err()))
				}
				return
			case lineNo > 1:
				// Releases up to 0.8.0 wrote limits also as a switch, and history also as a service.
				if l.Object != nil && l.Limits != nil {
					l.Switch = nil
				}
				if l.Object != nil && l.History != nil {
					l.Service = nil
				}
				if l.Object == nil || l.Kind() == "" {
					yield(nil, fmt.Errorf("line %d has an unknown object kind: "+
						"restore the backup with the newer release that wrote it", lineNo))
					return
				}
				objects++
				if !yield(l.Object, nil) {
					return
				}
			}
			sum.Write(lines.Bytes())
			sum.Write([]byte{'\n'})
		}
		err = errors.New("the file is truncated")
		if lines.Err() != nil {
			err = fmt.Errorf("the file is truncated or corrupt: %w", lines.Err())
		}
		yield(nil, fmt.Errorf("the backup is incomplete, %d objects are readable: %w", objects, err))
	}
}

// decompress returns the uncompressed backup. It also accepts uncompressed input, because browsers
// and users often unzip such files.
func decompress(r io.Reader) (io.Reader, error) {
	b := bufio.NewReader(r)
	if magic, err := b.Peek(2); err != nil || magic[0] != 0x1f || magic[1] != 0x8b {
		return b, nil // input that is too short is reported later as truncated
	}
	return gzip.NewReader(b)
}

// hasTrailingData reports whether anything but blank lines follows.
func hasTrailingData(lines *bufio.Scanner) bool {
	for lines.Scan() {
		if len(bytes.TrimSpace(lines.Bytes())) > 0 {
			return true
		}
	}
	return false
}
