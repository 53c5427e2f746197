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

	"nactor/internal/textfile"
)

// A backup is a gzipped text with a JSON object on each line: a [Header], the objects, and an [End]
// by which a file is told that was cut off or changed.

// Header is the first line of a backup.
type Header struct {
	Version int       `json:"version"`
	Server  string    `json:"server"`
	Taken   time.Time `json:"taken"`
}

// version is that of the form of the file. Another one means that older programs cannot restore it.
const version = 1

// End is the last line of a backup.
type End struct {
	Objects int      `json:"objects"`
	Lacks   []string `json:"lacks,omitempty"` // what the server did not tell
	SHA256  string   `json:"sha256"`          // of all lines above
}

type line struct {
	Header *Header `json:"nactorBackup,omitempty"`
	*Object
	End *End `json:"end,omitempty"`
}

// Writer writes a backup.
type Writer struct {
	zip *gzip.Writer
	out io.Writer
	sum hash.Hash
	end End
}

// NewWriter begins a backup of a server.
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

// Add adds an object.
func (b *Writer) Add(o *Object) error {
	b.end.Objects++
	if o.Limits != nil {
		// 8325df055b83 restores nothing of a file with a kind that it does not know. This it takes for a switch
		// that it has not: it says so, and restores the rest.
		o = &Object{Limits: o.Limits, Switch: &Switch{Entry: "limits " + o.ID() + ", which only a newer release restores"}}
	}
	if o.History != nil {
		// 04ea347dc3c0 rejects a file with an unknown kind too. It takes this for a service that has
		// nothing persistent, and skips it without counting any instance.
		o = &Object{History: o.History, Service: &Service{Ephemeral: -1}}
	}
	return b.write(line{Object: o})
}

// Lack notes something that the server keeps and the backup does not have.
func (b *Writer) Lack(what string) { b.end.Lacks = append(b.end.Lacks, what) }

// Close ends the backup, without which it is none.
func (b *Writer) Close() error {
	b.end.SHA256 = hex.EncodeToString(b.sum.Sum(nil))
	if err := b.write(line{End: &b.end}); err != nil {
		return err
	}
	return b.zip.Close()
}

// maxLine bounds an object in a backup. It is more than a server takes.
const maxLine = 64 << 20

// Read yields the objects of a backup. An error ends it: the file is damaged, or of a later version.
// Only who has read to the end knows that the file is whole.
func Read(r io.Reader) iter.Seq2[*Object, error] {
	return func(yield func(*Object, error) bool) {
		text, err := unpacked(r)
		if err != nil {
			yield(nil, fmt.Errorf("this is no backup: %w", err))
			return
		}
		lines := bufio.NewScanner(textfile.Reader(text))
		lines.Buffer(nil, maxLine)
		sum, objects := sha256.New(), 0
		for no := 1; lines.Scan(); no++ {
			var l line
			if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
				if lines.Err() != nil { // it is what is left of a line
					break
				}
				if no == 1 {
					err = errors.New("this is no backup: neither its first line nor its form says so")
				} else {
					err = fmt.Errorf("line %d is damaged: %w", no, err)
				}
				yield(nil, err)
				return
			}
			switch {
			case no == 1 && (l.Header == nil || l.Header.Version < 1):
				yield(nil, errors.New("this is no backup: its first line does not say so"))
				return
			case no == 1 && l.Header.Version > version:
				yield(nil, fmt.Errorf("written by a newer release; restore it with that one: the backup has form %d, and this release knows %d", l.Header.Version, version))
				return
			case l.End != nil:
				switch {
				case l.End.SHA256 != hex.EncodeToString(sum.Sum(nil)) || l.End.Objects != objects:
					yield(nil, errors.New("the backup is damaged, or was changed: its checksum is another one"))
				case more(lines):
					yield(nil, errors.New("the backup is damaged: there is something after its end"))
				case lines.Err() != nil:
					yield(nil, fmt.Errorf("the end of the backup was cut off or damaged: %w", lines.Err()))
				}
				return
			case no > 1:
				if l.Object != nil && l.Limits != nil { // see Add
					l.Switch = nil
				}
				if l.Object != nil && l.History != nil {
					l.Service = nil
				}
				if l.Object == nil || l.Kind() == "" {
					yield(nil, fmt.Errorf("line %d is nothing that this program knows: it was written by a newer release, restore it with that one", no))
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
		err = errors.New("it was cut off")
		if lines.Err() != nil {
			err = fmt.Errorf("it was cut off or damaged: %w", lines.Err())
		}
		yield(nil, fmt.Errorf("the backup is not whole, %d objects can be read: %w", objects, err))
	}
}

// unpacked returns the text of a backup. Browsers and people unpack such files.
func unpacked(r io.Reader) (io.Reader, error) {
	b := bufio.NewReader(r)
	if begin, err := b.Peek(2); err != nil || begin[0] != 0x1f || begin[1] != 0x8b {
		return b, nil // what is too short is found to be cut off
	}
	return gzip.NewReader(b)
}

// more reports whether anything but empty lines follows.
func more(lines *bufio.Scanner) bool {
	for lines.Scan() {
		if len(bytes.TrimSpace(lines.Bytes())) > 0 {
			return true
		}
	}
	return false
}
