package server

import (
	"reflect"
	"strconv"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/persistence/standalone"
)

func withConfigs(t *testing.T) *Server {
	t.Helper()
	store, err := standalone.Open(standalone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	s, err := center.New(center.Config{Store: store.Configurations()})
	if err != nil {
		t.Fatal(err)
	}
	return &Server{Configs: s}
}

func listAll(t *testing.T, s *Server) (all []*backup.Object) {
	t.Helper()
	for _, kind := range []backup.Kind{backup.Configs, backup.Histories} {
		for o, err := range s.Contents(kind) {
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, o)
		}
	}
	return all
}

// A multi-page history and the history of a deleted config are restored exactly, and restoring
// again changes nothing.
func TestHistoryIsRestored(t *testing.T) {
	from, to := withConfigs(t), withConfigs(t)
	large, deleted := configs.Name{Key: configs.NewKey("", "G", "a")}, configs.Name{Key: configs.NewKey("", "G", "a.b")}
	for i := range 7 {
		p := &configs.Publish{Name: large, Content: strconv.Itoa(i) + strings.Repeat("x", 1<<20), By: configs.Author{User: "ann"}}
		if i == 0 {
			p.Name, p.Content = deleted, "gone"
		}
		if err := from.Configs.Publish(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	beta := &configs.Publish{Name: configs.Name{Key: deleted.Key, Variant: configs.Beta}, Content: "trial", IPs: []string{"::1"}}
	if err := from.Configs.Publish(t.Context(), beta); err != nil {
		t.Fatal(err)
	}
	if err := from.Configs.Remove(t.Context(), deleted, configs.Author{}); err != nil {
		t.Fatal(err)
	}
	want := listAll(t, from)
	if len(want) != 1+6+2 {
		t.Fatalf("%d objects", len(want))
	}
	gray := want[1].History // deleting the config has ended the beta release
	if len(gray.Entries) != 0 || len(gray.GrayEntries) != 2 || !strings.Contains(gray.GrayEntries[1].ExtInfo, "::1") {
		t.Errorf("the history of a gray release: %+v", gray)
	}
	for _, outcome := range []backup.Outcome{backup.Created, ""} {
		for _, o := range want {
			if result, err := to.Put(t.Context(), o, PutOptions{WithHistory: true}); err != nil || result.Outcome != outcome {
				t.Fatalf("%s: %+v, %v", o.ID(), result, err)
			}
		}
	}
	if !reflect.DeepEqual(listAll(t, to), want) {
		t.Error("the restored history differs")
	}
	if p, err := to.Configs.Previous(large.Key, to.Configs.Entry(large.Key).Main.ID); err != nil || p == nil || p.Content[0] != '5' {
		t.Errorf("the previous content is not found: %v", err)
	}
}

func TestBadHistoryIsRejected(t *testing.T) {
	s := withConfigs(t)
	for _, e := range []*backup.HistoryEntry{nil, {ID: 1, Op: "X", Modified: 1}, {Op: "I", Modified: 1}, {ID: 1, Op: "I", Modified: 1 << 60},
		{ID: 1, Op: "I", Modified: 1, GrayRelease: "tag_x"}} {
		o := &backup.Object{History: &backup.History{Group: "G", DataID: "a", Entries: []*backup.HistoryEntry{e}}}
		if _, err := s.Put(t.Context(), o, PutOptions{}); errdefs.KindOf(err) != errdefs.KindInvalid {
			t.Errorf("%s %+v: %v", o.ID(), e, err)
		}
	}
}
