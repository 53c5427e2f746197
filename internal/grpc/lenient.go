package grpc

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"
)

// The package is encoding/json/v2, which decodes requests twice as fast as encoding/json. These
// options make it accept the same input.
var strictOptions = json.JoinOptions(
	json.MatchCaseInsensitiveNames(true), jsonv1.MatchCaseSensitiveDelimiter(true), jsonv1.MergeWithLegacySemantics(true),
	jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

var lenientOptions = json.JoinOptions(strictOptions, json.WithUnmarshalers(json.JoinUnmarshalers(
	json.UnmarshalFromFunc(stringFromScalar),
	fromScalar(parseInt), fromScalar(parseBool), optionalFromScalar(parseBool), optionalFromScalar(parseFloat))))

// unmarshalLenient is like [json.Unmarshal], but converts between strings, numbers and booleans as
// Nacos's JSON library does. Clients in PHP and JavaScript rely on that. Well-typed input is
// decoded only once, without the conversions.
func unmarshalLenient(body []byte, into any) error {
	err := json.Unmarshal(body, into, strictOptions)
	if _, mistyped := errors.AsType[*json.SemanticError](err); mistyped {
		return json.Unmarshal(body, into, lenientOptions)
	}
	return err
}

// readScalar returns the text of a string, number or boolean. It leaves other values to the default
// decoding.
func readScalar(dec *jsontext.Decoder) (string, error) {
	switch dec.PeekKind() {
	case '"', '0', 't', 'f':
		token, err := dec.ReadToken()
		return token.String(), err
	}
	return "", json.SkipFunc
}

func stringFromScalar(dec *jsontext.Decoder, into *string) error {
	text, err := readScalar(dec)
	if err == nil {
		*into = text
	}
	return err
}

// fromScalar decodes a T from the text of any scalar. A blank string is like null.
func fromScalar[T any](parse func(string) (T, error)) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(dec *jsontext.Decoder, into *T) error {
		text, err := readScalar(dec)
		if text = strings.TrimSpace(text); err == nil && text != "" {
			*into, err = parse(text)
		}
		return err
	})
}

// optionalFromScalar is like fromScalar for a *T. It resets that for a blank string, because the
// strict pass has allocated it before it failed.
func optionalFromScalar[T any](parse func(string) (T, error)) *json.Unmarshalers {
	return json.UnmarshalFromFunc(func(dec *jsontext.Decoder, into **T) error {
		text, err := readScalar(dec)
		if err != nil {
			return err
		}
		if *into, text = nil, strings.TrimSpace(text); text != "" {
			*into = new(T)
			**into, err = parse(text)
		}
		return err
	})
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
