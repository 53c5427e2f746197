package grpc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	gojson "github.com/goccy/go-json"

	"nactor/internal/sys/jsonlimit"
)

// maxPooledBody is the largest body that go-json decodes. With json/v2, a registration would
// take about 4% more CPU time. But the pooled buffers of go-json never shrink.
const maxPooledBody = 64 << 10

// unmarshalLenient is like [json.Unmarshal], but converts between strings, numbers and booleans as
// Nacos's JSON library does. Clients in PHP and JavaScript rely on that. Well-typed input is
// decoded only once, without the conversions.
func unmarshalLenient(body []byte, into any) error {
	if len(body) <= maxPooledBody && gojson.Unmarshal(body, into) == nil {
		return nil
	}
	err := jsonlimit.Unmarshal(body, into)
	if _, mistyped := errors.AsType[*json.UnmarshalTypeError](err); !mistyped {
		return err
	}
	converted, err := coerce(bytes.TrimSpace(body), reflect.TypeOf(into))
	if err != nil {
		return err
	}
	return json.Unmarshal(converted, into)
}

// coerce converts the scalars in a valid JSON value to the types that t has for them. It leaves any
// other mismatch for [json.Unmarshal] to report.
func coerce(value json.RawMessage, t reflect.Type) (json.RawMessage, error) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch first := value[0]; {
	case first == '{' && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map):
		return coerceObject(value, t)
	case first == '[' && t.Kind() == reflect.Slice:
		return coerceArray(value, t.Elem())
	case first == '{', first == '[', first == 'n':
		return value, nil
	}
	return coerceScalar(value, t.Kind())
}

// coerceObject keeps the order of the members, because the last of two with one name wins.
func coerceObject(object json.RawMessage, t reflect.Type) (json.RawMessage, error) {
	dec := json.NewDecoder(bytes.NewReader(object))
	if _, err := dec.Token(); err != nil {
		return nil, err
	}
	var members [][]byte
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return nil, err
		}
		name, _ := token.(string)
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return nil, err
		}
		valueType := memberType(t, name)
		if valueType == nil {
			continue
		}
		value, err = coerce(value, valueType)
		if err != nil {
			return nil, fmt.Errorf("%.40s: %w", name, err)
		}
		quoted, _ := json.Marshal(name) // a string cannot fail
		members = append(members, fmt.Appendf(nil, "%s:%s", quoted, value))
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}

// memberType returns the type of a map's values or of a struct's field, or nil for an unknown field.
func memberType(t reflect.Type, name string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for field := range t.Fields() {
		if field.Anonymous {
			if promoted := memberType(field.Type, name); promoted != nil {
				return promoted
			}
		} else if field.IsExported() && strings.EqualFold(field.Tag.Get("json"), name) {
			return field.Type
		}
	}
	return nil
}

func coerceArray(array json.RawMessage, element reflect.Type) (json.RawMessage, error) {
	var items []json.RawMessage
	err := json.Unmarshal(array, &items)
	for i := 0; i < len(items) && err == nil; i++ {
		items[i], err = coerce(items[i], element)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(items)
}

// coerceScalar converts a string, number or boolean. For a number or boolean, a blank string is
// like null.
func coerceScalar(value json.RawMessage, to reflect.Kind) (json.RawMessage, error) {
	text := string(value)
	if value[0] == '"' {
		if err := json.Unmarshal(value, &text); err != nil {
			return nil, err
		}
	}
	switch to {
	case reflect.String:
		return json.Marshal(text)
	case reflect.Int:
		return fromText(text, parseInt)
	case reflect.Float64:
		return fromText(text, parseFloat)
	case reflect.Bool:
		return fromText(text, parseBool)
	}
	return value, nil
}

func fromText[T any](text string, parse func(string) (T, error)) (json.RawMessage, error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return json.RawMessage("null"), nil
	}
	value, err := parse(text)
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

func parseFloat(text string) (float64, error) {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0, fmt.Errorf("%.40q is not a number", text)
	}
	return f, nil
}

// parseInt drops a fraction.
func parseInt(text string) (int, error) {
	f, err := parseFloat(text)
	if math.Abs(f) >= math.MaxInt {
		return 0, fmt.Errorf("%.40q is out of range", text)
	}
	return int(f), err
}

// parseBool accepts numbers too: all but 0 are true.
func parseBool(text string) (bool, error) {
	if is := strings.EqualFold(text, "true"); is || strings.EqualFold(text, "false") {
		return is, nil
	}
	f, err := parseFloat(text)
	if err != nil {
		return false, fmt.Errorf("%.40q is not a boolean", text)
	}
	return f != 0, nil
}
