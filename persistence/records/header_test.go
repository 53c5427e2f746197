package records

import (
	"reflect"
	"strings"
	"testing"
)

// Every header field survives a round trip: a field that fieldPtr omits would be lost.
func TestHeaderRoundTrip(t *testing.T) {
	for _, record := range []header{&configRecord{}, &historyRecord{}} {
		v := reflect.ValueOf(record).Elem()
		for i := range v.NumField() {
			switch f := v.Field(i); f.Interface().(type) {
			case int64:
				f.SetInt(1<<62 + int64(i))
			case string:
				f.SetString("\"ü\\\n<&>🚀\x01" + v.Type().Field(i).Name)
			case []string:
				f.Set(reflect.ValueOf([]string{v.Type().Field(i).Name, "\t"}))
			default:
				t.Fatalf("%s is of a new type", v.Type().Field(i).Name)
			}
		}
		line, err := marshal(record)
		if err != nil {
			t.Fatal(err)
		}
		got := reflect.New(v.Type()).Interface().(header)
		if all, err := readHeader(line, got); !all || err != nil || !reflect.DeepEqual(got, record) {
			t.Errorf("%s is read as %+v, all known: %t, %v", line, got, all, err)
		}
		later := strings.Replace(string(line), "{", `{"later":{"a":[1]},`, 1)
		if all, err := readHeader([]byte(later), got); all || err != nil {
			t.Errorf("a field of a later release was not reported as unknown: %v", err)
		}
	}
}
