package node

import (
	"reflect"
	"strconv"
	"testing"

	"nactor/internal/logging"
	"nactor/internal/settings"
	"nactor/test/harness/proctest"
)

// No part refers to a later one, so no two refer to each other. The compiler rejects most such pairs
// as import cycles; this finds those that hide behind an interface.
func TestPartsDependInOneDirection(t *testing.T) {
	port := strconv.Itoa(proctest.FreePort(t))
	cfg, err := settings.Load(settings.Options{Home: t.TempDir(), Mode: "cluster", Storage: "embedded", Environ: []string{}, Set: []string{
		"server.address=127.0.0.1", "nacos.inetutils.ip-address=127.0.0.1", "server.port=" + port, "nacos.member.list=127.0.0.1:" + port,
	}})
	if err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), Options{Config: cfg, Logs: logging.Discard()})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}

	all := reflect.ValueOf(&n.parts).Elem()
	position := map[pointer]int{{reflect.TypeOf(n), reflect.ValueOf(n).Pointer()}: all.NumField()}
	for i := range all.NumField() {
		for _, p := range pointersIn(all.Field(i)) {
			position[p] = i
		}
	}
	references := 0
	for i := range all.NumField() {
		part := all.Field(i)
		if part.Kind() != reflect.Pointer || part.IsNil() {
			continue
		}
		for _, p := range pointersIn(part.Elem()) {
			j, isPart := position[p]
			if isPart {
				references++
			}
			if isPart && j > i {
				t.Errorf("%s refers to %s, which comes after it: use a callback, as in hooks.go", part.Type(), p.to)
			}
		}
	}
	if references < all.NumField() {
		t.Errorf("found only %d references between the parts", references)
	}
}

type pointer struct {
	to      reflect.Type
	address uintptr
}

// pointersIn returns the pointers in a value, its fields and its interfaces, without following them.
func pointersIn(v reflect.Value) (found []pointer) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return []pointer{{v.Type(), v.Pointer()}}
		}
	case reflect.Interface:
		return pointersIn(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			found = append(found, pointersIn(field)...)
		}
	}
	return found
}
