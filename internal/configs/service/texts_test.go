package service

import (
	"fmt"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
)

// A text that was read is given again without the store, until another one is published, here or on another node.
func TestTextsAreReadOnce(t *testing.T) {
	store := &counted{Store: &configstest.Memory{}}
	here, there := started(t, store), started(t, store)
	for i, by := range []*Service{here, there, here} {
		text := fmt.Sprint("text ", i)
		publish(t, by, configs.Main, text)
		before := store.reads
		for range 3 {
			if c, err := by.Get(key, configs.Caller{}); err != nil || c.Content != text {
				t.Fatalf("%+v, %v: want %q", c, err, text)
			}
		}
		if n := store.reads - before; n != 1 {
			t.Errorf("%d reads of the store for three of %q", n, text)
		}
	}
}

type counted struct {
	configs.Store
	reads int
}

func (c *counted) Get(n configs.Name) (*configs.Config, error) {
	c.reads++
	return c.Store.Get(n)
}

func TestTextsAreBounded(t *testing.T) {
	var all texts
	content := strings.Repeat("x", 1<<20)
	for i := range 3 * maxKept >> 20 {
		c := &configs.Config{Content: content}
		all.keep(configs.Name{Key: configs.Key{DataID: fmt.Sprint(i)}}, &c.Summary, c)
	}
	if all.size > maxKept || all.size != len(all.kept)*sizeOf(&configs.Config{Content: content}) || len(all.kept) < maxKept>>20-2 {
		t.Errorf("%d texts of %d bytes in all", len(all.kept), all.size)
	}
}
