package grpc

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// unmarshalLenient is like [json.Unmarshal], but converts between strings, numbers and booleans as
// Nacos's JSON library does. Clients in PHP and JavaScript rely on that. Well-typed input is
// decoded only once.
func unmarshalLenient(body []byte, into any) error {
	err := json.Unmarshal(body, into)
	if _, mistyped := errors.AsType[*json.UnmarshalTypeError](err); !mistyped {
		return err
	}
	var tree any
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		return err
	}
	body, err = json.Marshal(coerce(tree, reflect.TypeOf(into)))
	if err != nil {
		return err
	}
	return json.Unmarshal(body, into)
}

// coerce converts the scalars in a decoded JSON value to the types that t has for them. What cannot
// be converted is left as it is.
func coerce(value any, t reflect.Type) any {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch v := value.(type) {
	case []any:
		if t.Kind() == reflect.Slice {
			for i := range v {
				v[i] = coerce(v[i], t.Elem())
			}
		}
	case map[string]any:
		coerceObject(v, t)
	case string:
		return coerceScalar(value, v, t.Kind())
	case json.Number:
		return coerceScalar(value, v.String(), t.Kind())
	case bool:
		return coerceScalar(value, strconv.FormatBool(v), t.Kind())
	}
	return value
}

func coerceObject(object map[string]any, t reflect.Type) {
	switch t.Kind() {
	case reflect.Map:
		for name, member := range object {
			object[name] = coerce(member, t.Elem())
		}
	case reflect.Struct:
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if member, ok := object[name]; ok && name != "" {
				object[name] = coerce(member, f.Type)
			} else if f.Anonymous {
				coerceObject(object, f.Type)
			}
		}
	}
}

// coerceScalar converts value, whose text form is text.
func coerceScalar(value any, text string, to reflect.Kind) any {
	if to == reflect.String {
		return text
	}
	text = strings.TrimSpace(text)
	number, err := strconv.ParseFloat(text, 64)
	switch {
	case to != reflect.Bool && to != reflect.Int && to != reflect.Float64:
		return value
	case text == "":
		return nil
	case to == reflect.Bool && err == nil:
		return number != 0
	case to == reflect.Bool && (strings.EqualFold(text, "true") || strings.EqualFold(text, "false")):
		return strings.EqualFold(text, "true")
	case to == reflect.Int && err == nil:
		return math.Trunc(number) // marshaled without a fraction
	case err == nil:
		return number
	}
	return value
}
