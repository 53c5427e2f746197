// Package fieldtest checks that code which lists the fields of a [naming.Instance] misses none. It
// finds them by reflection, so a new field fails each check until it is handled or exempted there.
package fieldtest

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"nactor/internal/naming"
)

// derived are the fields that the registry computes or keeps beside a registration. No check covers them.
var derived = []string{"Unsaved", "Late", "Ordinal", "EditedOffline", "Registered", "Clock", "Version", "HealthTime"}

// Copies checks that a copy or a round trip keeps all fields but the exempt ones, which it leaves zero.
func Copies(t *testing.T, roundTrip func(*naming.Instance) *naming.Instance, exempt ...string) {
	t.Helper()
	names := fields(t, exempt)
	for _, name := range names {
		for _, changed := range []string{"", name} { // two values, so that a default cannot pass
			want := field(filled(names, changed), name).Interface()
			got := field(roundTrip(filled(names, changed)), name).Interface()
			if !reflect.DeepEqual(got, want) {
				t.Errorf("Instance.%s is lost: got %v, want %v", name, got, want)
				break
			}
		}
	}
}

// Compares checks that a comparison notices a change of any field but the exempt ones.
func Compares(t *testing.T, same func(a, b *naming.Instance) bool, exempt ...string) {
	t.Helper()
	names := fields(t, exempt)
	if !same(filled(names, ""), filled(names, "")) {
		t.Error("equal instances are reported as different")
	}
	for _, name := range names {
		if same(filled(names, ""), filled(names, name)) {
			t.Errorf("a change of Instance.%s goes unnoticed", name)
		}
	}
}

// Encodes checks that an encoding without a decoder depends on all fields but the exempt ones.
func Encodes(t *testing.T, encode func(*naming.Instance) any, exempt ...string) {
	t.Helper()
	Compares(t, func(a, b *naming.Instance) bool { return reflect.DeepEqual(encode(a), encode(b)) }, exempt...)
}

// NonAttributes are the fields that an operator cannot override.
var NonAttributes = []string{"ID", "IP", "Port", "Cluster", "Healthy", "Ephemeral", "Precedence", "Client"}

// fields returns the names of the fields to check.
func fields(t *testing.T, exempt []string) (names []string) {
	t.Helper()
	for _, f := range reflect.VisibleFields(reflect.TypeFor[naming.Instance]()) {
		names = append(names, f.Name)
	}
	for _, name := range slices.Concat(derived, exempt) {
		i := slices.Index(names, name)
		if i < 0 {
			t.Fatalf("Instance.%s is exempt twice, or does not exist", name)
		}
		names = slices.Delete(names, i, i+1)
	}
	return names
}

func field(in *naming.Instance, name string) reflect.Value {
	return reflect.ValueOf(in).Elem().FieldByName(name)
}

// filled returns an instance with a value in each named field, and another value in the changed one.
func filled(names []string, changed string) *naming.Instance {
	in := new(naming.Instance)
	for i, name := range names {
		seed := 2*i + 1
		if name == changed {
			seed++
		}
		fill(field(in, name), seed)
	}
	return in
}

// fill sets v to a value that differs from that of the next seed.
func fill(v reflect.Value, seed int) {
	if m, ok := v.Addr().Interface().(*naming.Metadata); ok {
		*m = naming.NewMetadata(naming.Pair{Key: fmt.Sprint("key", seed), Value: fmt.Sprint("value", seed)})
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(seed%2 == 1)
	case reflect.String:
		v.SetString(fmt.Sprint("value", seed))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), seed)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), seed)
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), seed+2*i)
		}
	default: // a number; any other kind panics until it has a case
		v.Set(reflect.ValueOf(seed).Convert(v.Type()))
	}
}
