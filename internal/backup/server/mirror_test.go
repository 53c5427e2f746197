package server

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/internal/configs/service"
	"nactor/internal/naming/namingtest"
)

// other is a server that has configurations, each with its own text, in a namespace of its own.
type other struct {
	texts    []string
	revision int
	changes  bool  // while it is read
	err      error // after the first configuration
}

func (o *other) Revision(context.Context) (string, error) { return strconv.Itoa(o.revision), nil }

func (o *other) Contents(_ context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		if kind == backup.Namespaces {
			for _, text := range o.texts {
				if !yield(&backup.Object{Namespace: &backup.Namespace{ID: "ns-" + text, Name: text}}, nil) {
					return
				}
			}
			return
		}
		if o.changes {
			o.revision++
		}
		for i, text := range o.texts {
			if i == 1 && o.err != nil {
				yield(nil, o.err)
				return
			}
			if !yield(&backup.Object{Config: &backup.Config{Namespace: "ns-" + text, Group: "G", DataID: "d", Content: text}}, nil) {
				return
			}
		}
	}
}

// What the other server has is here afterwards, and nothing else. Nothing is removed unless all was read.
func TestMirror(t *testing.T) {
	store, err := service.New(service.Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Settings: namingtest.NewOracle(namingtest.V1).Settings(), Configs: store}
	broken := errors.New("it has stopped")
	for _, c := range []struct {
		name string
		from other
		want string // texts that are here afterwards
		fail bool
		left int
	}{
		{"new ones", other{texts: []string{"a", "b"}}, "a b", false, 0},
		{"one that cannot be here", other{texts: []string{"a", "b", "?"}}, "a b", false, 2},
		{"changed while it was read", other{texts: []string{"c"}, changes: true}, "a b c", true, 0},
		{"stopped while it was read", other{texts: []string{"c", "d"}, err: broken}, "a b c", true, 0},
		{"some are gone", other{texts: []string{"b"}}, "b", false, 0},
	} {
		_, left, err := s.Mirror(t.Context(), &c.from)
		if (err != nil) != c.fail || len(left) != c.left {
			t.Errorf("%s: %v; left: %v", c.name, err, left)
		}
		var got, spaces []string
		for _, name := range store.Names() {
			text, err := store.Read(configs.Name{Key: name.Key})
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, text.Content)
		}
		for _, ns := range s.Settings.Namespaces() {
			spaces = append(spaces, ns.Name)
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%s: here are %q, want %q", c.name, got, c.want)
		}
		if !c.fail && strings.Join(spaces, " ") != c.want {
			t.Errorf("%s: here are the namespaces %q, want %q", c.name, spaces, c.want)
		}
	}
}
