package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
)

func TestSortedAfter(t *testing.T) {
	for _, count := range []int{0, 1, maxObjects, 5*maxObjects + 7} {
		ids := make([]string, count)
		for i := range ids {
			ids[i] = fmt.Sprint(i)
		}
		sorted := slices.Sorted(slices.Values(ids))
		rand.New(rand.NewPCG(1, 2)).Shuffle(count, func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		for _, from := range []int{0, count / 3, count} {
			after := ""
			if from > 0 {
				after = sorted[from-1]
			}
			got := sortedAfter(slices.Values(ids), func(id string) string { return id }, after)
			if !slices.Equal(got, sorted[from:]) {
				t.Errorf("%d of %d come after %q, want %d", len(got), count, after, count-from)
			}
		}
	}
}

// countingStore counts how often all keys of the history are read.
type countingStore struct {
	configs.Store
	listings int
}

func (s *countingStore) HistoryKeys(scope configs.HistoryScope) ([]configs.Key, error) {
	s.listings++
	return s.Store.HistoryKeys(scope)
}

// A listing reads the keys once, however many listings were abandoned before it. It gets the same pages
// without its cursor, and never uses the keys of an earlier listing, whichever node served its first page.
func TestCursors(t *testing.T) {
	store := &countingStore{Store: &configstest.Memory{}}
	service, err := center.New(center.Config{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	publish := func(dataID string) {
		p := &configs.Publish{Name: configs.Name{Key: configs.NewKey("", "G", dataID)}, Content: strings.Repeat("x", maxBytes/2+1)}
		if err := service.Publish(t.Context(), p); err != nil {
			t.Fatal(err)
		}
	}
	for _, dataID := range []string{"a", "b", "c", "d", "e"} {
		publish(dataID)
	}
	list := func(kind backup.Kind, first, rest *Server) (ids []string) {
		for o, err := range backup.Pages(func(after string) ([]*backup.Object, error) {
			if after == "" {
				return first.List(kind, after)
			}
			return rest.List(kind, after)
		}) {
			if err != nil {
				t.Fatal(err)
			}
			ids = append(ids, o.ID())
		}
		return ids
	}
	cursors, other := &Cursors{}, &Server{Configs: service}
	node := func(listing string) *Server { return &Server{Configs: service, Cursors: cursors, Listing: listing} }
	abandon := func(kind backup.Kind, listing string) {
		if _, err := node(listing).List(kind, ""); err != nil {
			t.Fatal(err)
		}
	}
	for _, kind := range []backup.Kind{backup.Configs, backup.Histories} {
		for earlier, later := range map[string]string{"earlier": "later", "": ""} {
			abandon(kind, earlier)
			publish(fmt.Sprint("c", kind, later)) // on the second page or later, but not last
			if got, want := list(kind, other, node(later)), list(kind, other, other); !slices.Equal(got, want) {
				t.Errorf("%s, listing %q: got %v, want %v", kind, later, got, want)
			}
		}
		for i := range maxCursors {
			abandon(kind, fmt.Sprint(i))
		}
		want := list(kind, other, other)
		store.listings = 0
		// The empty page at the end reads the keys again.
		if got := list(kind, node("whole"), node("whole")); !slices.Equal(got, want) || store.listings > 2 {
			t.Errorf("%s: got %v after reading the keys %d times, want %v", kind, got, store.listings, want)
		}
	}
}
