// Package jsonlimit bounds the memory that decoding a client's JSON takes. A limit on its length
// does not: "{}," has three bytes, and becomes a struct or a map of hundreds.
package jsonlimit

import (
	"encoding/json"
	"fmt"
	"iter"
)

// MaxValues limits the objects and array elements in a text. They take up to about 64 MiB, and the
// largest batches of the API have a fifth as many.
const MaxValues = 200_000

// ErrTooMany is the error for a text beyond [MaxValues].
var ErrTooMany = fmt.Errorf("the JSON has more than %d objects and array elements", MaxValues)

// Unmarshal is [json.Unmarshal] for a text within [MaxValues].
func Unmarshal(text []byte, into any) error {
	if len(text) > MaxValues && hasTooMany(text) {
		return ErrTooMany
	}
	return json.Unmarshal(text, into)
}

func hasTooMany(text []byte) bool {
	var open []byte
	values := 0
	for c := range Punctuation(text) {
		switch {
		case c == '{' || c == '[':
			open = append(open, c)
			values++
		case len(open) == 0:
			return false // invalid, which the decoder finds before it allocates
		case c != ',':
			open = open[:len(open)-1]
		case open[len(open)-1] == '[':
			values++
		}
		if values > MaxValues {
			return true
		}
	}
	return false
}

// Punctuation yields the brackets, braces and commas of a text that are outside of its strings.
func Punctuation(text []byte) iter.Seq[byte] {
	return func(yield func(byte) bool) {
		inString := false
		for i := 0; i < len(text); i++ {
			switch c := text[i]; c {
			case '\\':
				i++
			case '"':
				inString = !inString
			case '{', '}', '[', ']', ',':
				if !inString && !yield(c) {
					return
				}
			}
		}
	}
}
