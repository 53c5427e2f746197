package file

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// WithUnknown returns the JSON document next, with the unknown fields of the document old added to
// it. A field is unknown if the type that shape points to does not have it.
func WithUnknown(old, next []byte, shape any) []byte {
	strict := json.NewDecoder(bytes.NewReader(old))
	strict.DisallowUnknownFields()
	if strict.Decode(shape) == nil {
		return next
	}
	// The unknown fields are those that get lost in a round trip through shape.
	shape = reflect.New(reflect.TypeOf(shape).Elem()).Interface()
	if json.Unmarshal(old, shape) != nil {
		return next // old has an incompatible form, so next replaces it
	}
	known, err := json.Marshal(shape)
	if err != nil {
		return next
	}
	merged, err := json.Marshal(addUnknown(parseJSON(old), parseJSON(known), parseJSON(next)))
	if err != nil {
		return next
	}
	return merged
}

func parseJSON(b []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	if d.Decode(&v) != nil {
		return nil
	}
	return v
}

// addUnknown adds to next the fields that are in old but not in known, which is old as this release
// decodes it.
func addUnknown(old, known, next any) any {
	switch next := next.(type) {
	case map[string]any:
		old, _ := old.(map[string]any)
		known, _ := known.(map[string]any)
		for name, value := range old {
			current, inNext := next[name]
			prev, inKnown := known[name]
			switch {
			case inNext && inKnown:
				next[name] = addUnknown(value, prev, current)
			case !inNext && !inKnown:
				next[name] = value
			}
		}
	case []any:
		old, _ := old.([]any)
		known, _ := known.([]any)
		if len(old) != len(known) {
			return next
		}
		for i, current := range next {
			for j, prev := range known {
				if sameElement(prev, current) {
					next[i] = addUnknown(old[j], prev, current)
					break
				}
			}
		}
	}
	return next
}

// sameElement reports whether two array elements are versions of the same item. Clusters are
// matched by name and users by username; anything else matches only if it is unchanged.
func sameElement(prev, current any) bool {
	a, _ := prev.(map[string]any)
	b, _ := current.(map[string]any)
	for _, id := range []string{"name", "username"} {
		if _, isRole := a["role"]; !isRole && a[id] != nil {
			return a[id] == b[id]
		}
	}
	return reflect.DeepEqual(prev, current)
}
