// Package textfile reads files that people save with any editor, on any system.
package textfile

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// What is wrong with bytes that are no text. Both say what to do.
var (
	ErrBinary   = errors.New("is no text: save it as UTF-8")
	ErrEncoding = errors.New("is not in UTF-8: save it in that encoding")
)

// Decode returns a text that is in UTF-8, or in UTF-16 with a byte order mark, which is cut off. Errors:
// [ErrBinary], [ErrEncoding].
func Decode(b []byte) (string, error) {
	if bytes.HasPrefix(b, []byte{0xFE, 0xFF}) || bytes.HasPrefix(b, []byte{0xFF, 0xFE}) {
		decoded, err := unicode.UTF16(unicode.BigEndian, unicode.ExpectBOM).NewDecoder().Bytes(b)
		if err != nil || len(b)%2 != 0 {
			return "", ErrBinary
		}
		b = decoded
	}
	switch {
	case bytes.IndexByte(b, 0) >= 0: // UTF-16 without its mark, too
		return "", ErrBinary
	case !utf8.Valid(b):
		return "", ErrEncoding
	}
	return strings.TrimPrefix(string(b), "\ufeff"), nil
}

// Reader returns the text of r as it comes. It is in UTF-8, or in UTF-16 with a byte order mark, which is cut off.
func Reader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(encoding.Nop.NewDecoder()))
}

// DecodeJava is [Decode] for files that Java reads in ISO-8859-1: what is in no Unicode encoding is in that one.
func DecodeJava(b []byte) (string, error) {
	text, err := Decode(b)
	if errors.Is(err, ErrEncoding) {
		return charmap.ISO8859_1.NewDecoder().String(string(b))
	}
	return text, err
}

// Lines returns a text whose lines end in \n, as on Unix, whatever system it comes from.
func Lines(text string) string { return lineEnds.Replace(text) }

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")
