package grpc

import (
	"bytes"
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
	"testing"

	gojson "github.com/goccy/go-json"

	"nactor/internal/sys/jsonlimit"
)

func TestUnmarshalLenient(t *testing.T) {
	for loose, strict := range map[string]string{
		`{"instance":{"port":"8080","weight":" 1.5","healthy":"false","enabled":2}}`: "" +
			`{"instance":{"port":8080,"weight":1.5,"healthy":false,"enabled":true}}`,
		`{"instances":[{"port":80.7,"weight":"","metadata":{"v":2.50,"c":true}}]}`: "" +
			`{"instances":[{"port":80,"metadata":{"v":"2.50","c":"true"}}]}`,
		`{"requestId":12345678901234567890,"dataId":1,"pageNo":"2","unknown":[{}]}`: "" +
			`{"requestId":"12345678901234567890","dataId":"1","pageNo":2}`,
		`{"listen":"true","configListenContexts":[{"group":7,"md5":null},{"md5":1}]}`: "" +
			`{"listen":true,"configListenContexts":[{"group":"7"},{"md5":"1"}]}`,
		`{"pageNo":"1","instance":{"weight":"","healthy":"","enabled":null,"port":null}}`: `{"pageNo":1,"instance":{}}`,
		`{"pageNo":"1","headers":{"a":1,"b":true,"c":"x"}}`:                               `{"pageNo":1,"headers":{"a":1,"b":true,"c":"x"}}`,
		`{"instance":{"enabled":""}}`:                                                     `{"instance":{}}`,
		`{"instances":[{"weight":" "}]}`:                                                  `{"instances":[{}]}`,
	} {
		var got, want request
		if err := json.Unmarshal([]byte(strict), &want); err != nil {
			t.Fatal(err)
		}
		if err := unmarshalLenient([]byte(loose), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", loose, got, err)
		}
	}
	for _, bad := range []string{
		`[]`, `"x"`, `{"pageNo":"x"}`, `{"pageNo":true}`, `{"pageNo":"1e30"}`, `{"listen":"maybe"}`, `{"dataId":{}}`, `{"instance":""}`,
		`{"instance":{"weight":"NaN"}}`, `{"instance":{"metadata":{"a":[1]}}}`,
		`{"instances":[` + strings.Repeat("{},", jsonlimit.MaxValues) + `{}]}`,
	} {
		if err := unmarshalLenient([]byte(bad), &request{}); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

// longInteger matches integers that the conversion, which goes through float64, may round.
var longInteger = regexp.MustCompile(`\d{16}`)

// Converting input that is already well-typed does not change the request.
func FuzzCoerce(f *testing.F) {
	for _, body := range []string{
		`null`, `{"listen":null,"instance":null,"additionMap":{"a":null}}`, `{"SERVICENAME":"s","group_name":"g","dataid":"a","dataId":"b"}`,
		"{\"content\":\"\xff\\ud800\"}", `{"instance":{"ip":"a"},"instance":{"port":1}}`, `{"instances":[null,{"weight":1e3,"metadata":{}}]}`,
		`{"headers":{"a":{"b":[1]}},"configListenContexts":[{"tenant":"t","md5":null}],"receivedGroupKeys":[]}`,
	} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		got, want := request{Listen: true, user: "kept"}, request{Listen: true, user: "kept"}
		if json.Unmarshal(body, &want) != nil {
			_ = unmarshalLenient(body, &got) // must not panic
			return
		}
		if longInteger.Match(body) {
			return
		}
		converted, err := coerce(bytes.TrimSpace(body), reflect.TypeFor[request]())
		if err == nil {
			err = json.Unmarshal(converted, &got)
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v; want %+v", body, got, err, want)
		}
	})
}

// go-json accepts, rejects and returns the same as encoding/json.
func FuzzDecodersAgree(f *testing.F) {
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	for _, body := range []string{
		`{"headers":{"a":{"b":[1e2,null]}},` + orders + `,"type":"registerInstance",` + instanceJSON("10.0.0.1") + `}`,
		`{"SERVICENAME":"s","\u0074ype":"t","inſtance":{"ip":"a"},"instance":{"port":1},"dataid":"a","dataId":null}`,
		`{"instances":[{"ip":"a"},null],"instances":[{"port":1}],"configListenContexts":[{"tenant":"t","md5":null}]}`,
		`{"additionMap":{"a":"1","b":null},"additionMap":{"a":"2"},"receivedGroupKeys":["a",null],"listen":null}`,
		"{\"content\":\"\xff\\ud800\\ud83d\\ude00\\/\"}", "{\"x\":\"\n\"}", "{}\x00", "\ufeff{}", `{"x":"\q"}`,
		`{"pageNo":9223372036854775808}`, `{"pageNo":1.0}`, `{"pageNo":01}`, `{"instance":{"weight":1e999}}`, `{"x":-}`,
		`{"pageNo":"1"`, `{"pageNo":"1"}x`, `{"x":1,}`, `{"x":[1,]}`, `{"headers":[]}`, `null`, ` `, `[]`,
		`{"x":` + nested(9_999) + `}`, `{"x":` + nested(10_000) + `}`, `{"headers":{"x":` + nested(10_000) + `}}`,
	} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		got, want := request{Listen: true}, request{Listen: true}
		gotErr, wantErr := gojson.Unmarshal(body, &got), json.Unmarshal(body, &want)
		if (gotErr == nil) != (wantErr == nil) || wantErr == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%.200q: %+v, %v; want %+v, %v", body, got, gotErr, want, wantErr)
		}
	})
}
