package reconcile

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming/namingtest"
)

// fakeSource is a server with one config per entry in contents, each in its own namespace.
type fakeSource struct {
	contents []string
	omits    bool  // it has a config that it does not expose
	err      error // returned after the first config
}

func (o *fakeSource) Contents(_ context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		if kind == backup.Namespaces {
			for _, content := range o.contents {
				if !yield(&backup.Object{Namespace: &backup.Namespace{ID: "ns-" + content, Name: content}}, nil) {
					return
				}
			}
			return
		}
		if o.omits && !yield(nil, &backup.OmittedError{What: "hidden"}) {
			return
		}
		for i, content := range o.contents {
			if i == 1 && o.err != nil {
				yield(nil, o.err)
				return
			}
			if !yield(&backup.Object{Config: &backup.Config{Namespace: "ns-" + content, Group: "G", DataID: "d", Content: content}}, nil) {
				return
			}
		}
	}
}

// Configs leaves exactly the source's objects, and removes nothing unless it has read them all.
func TestConfigs(t *testing.T) {
	store, err := center.New(center.Config{Store: &configstest.Memory{}})
	if err != nil {
		t.Fatal(err)
	}
	s := &server.Server{Settings: namingtest.NewOracle(namingtest.V1).Settings(), Configs: store}
	broken := errors.New("it has stopped")
	for _, c := range []struct {
		name    string
		from    fakeSource
		want    string // local contents afterwards
		fail    bool
		skipped int
	}{
		{"new configs", fakeSource{contents: []string{"a", "b"}}, "a b", false, 0},
		{"an invalid config", fakeSource{contents: []string{"a", "b", "?"}}, "a b", false, 2},
		{"an omitted config", fakeSource{contents: []string{"c"}, omits: true}, "a b c", false, 1},
		{"stopped while it was read", fakeSource{contents: []string{"c", "d"}, err: broken}, "a b c", true, 0},
		{"removed configs", fakeSource{contents: []string{"b"}}, "b", false, 0},
	} {
		outcome, err := Configs(t.Context(), &c.from, Local{s})
		skipped := outcome.Skipped
		if (err != nil) != c.fail || len(skipped) != c.skipped {
			t.Errorf("%s: %v; skipped: %v", c.name, err, skipped)
		}
		var got, namespaces []string
		for _, name := range store.Names() {
			content, err := store.Read(configs.Name{Key: name.Key})
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, content.Content)
		}
		for _, ns := range s.Settings.Namespaces() {
			namespaces = append(namespaces, ns.Name)
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if !c.fail && strings.Join(namespaces, " ") != c.want {
			t.Errorf("%s: got namespaces %q, want %q", c.name, namespaces, c.want)
		}
	}
}
