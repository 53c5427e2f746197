package naming

import (
	"encoding/json"
	"errors"
	"strings"

	"nactor/internal/errdefs"
)

// maxEcho limits how many bytes of an invalid value an error message quotes.
const maxEcho = 256

// ParseMetadata parses a metadata parameter as Nacos does: as a JSON object, or else as
// k1=v1,k2=v2. A blank string is empty metadata, and so is "null", which the 1.x Java client sends
// for an instance without metadata.
//
// In JSON, scalars are converted to strings, null values are skipped and nested values are not
// allowed. In the second form nothing is trimmed, keys and values cannot contain "=" or ",", and
// trailing commas are ignored.
func ParseMetadata(s string) (Metadata, error) {
	if trimmed := strings.TrimSpace(s); trimmed == "" || trimmed == "{}" {
		return Metadata{}, nil
	}
	if m, ok := parseFlatObject(s); ok {
		return m, nil
	}
	var pairs []Pair
	for _, piece := range javaSplit(s, ",") {
		kv := javaSplit(piece, "=")
		if len(kv) != 2 {
			return Metadata{}, errdefs.Rejected("metadata format incorrect:%s", errdefs.Truncate(s, maxEcho))
		}
		pairs = append(pairs, Pair{kv[0], kv[1]})
	}
	return NewMetadata(pairs...), nil
}

// javaSplit splits as Java's String.split does: empty pieces at the end are dropped, but
// an empty string is one empty piece.
func javaSplit(s, sep string) []string {
	if s == "" {
		return []string{""}
	}
	parts := strings.Split(s, sep)
	for len(parts) > 0 && parts[len(parts)-1] == "" {
		parts = parts[:len(parts)-1]
	}
	return parts
}

// parseFlatObject parses a JSON object of scalars. It treats null as an empty object.
func parseFlatObject(s string) (Metadata, bool) {
	if pairs, ok := plainObject(make([]Pair, 0, usualPairs), s); ok {
		return NewMetadata(pairs...), true
	}
	return parseAnyObject(s)
}

func parseAnyObject(s string) (Metadata, bool) {
	var object map[string]*scalar // null is a nil pointer
	if json.Unmarshal([]byte(s), &object) != nil {
		return Metadata{}, false
	}
	pairs := make([]Pair, 0, len(object))
	for key, value := range object {
		if value != nil {
			pairs = append(pairs, Pair{key, string(*value)})
		}
	}
	return NewMetadata(pairs...), true
}

// scalar is the text of a JSON string, number or boolean.
type scalar string

// UnmarshalJSON implements [json.Unmarshaler].
func (s *scalar) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case '"':
		return json.Unmarshal(b, (*string)(s))
	case '{', '[':
		return errors.New("metadata values cannot be nested")
	}
	*s = scalar(b)
	return nil
}
