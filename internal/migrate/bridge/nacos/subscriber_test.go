package nacos

import (
	"testing"

	"nactor/internal/naming"
)

type lists []int

func (*lists) Connected(string)           {}
func (*lists) Disconnected(string, error) {}
func (l *lists) Listed(_ naming.Key, all []*naming.Instance) {
	*l = append(*l, len(all))
}

// The answer to a subscription may come after a newer push. Pushes count also when the clock of the server was set back.
func TestNewestList(t *testing.T) {
	var heard lists
	w := &subscriber{told: &heard, newest: map[naming.Key]int64{}}
	info := func(at int64, hosts int) serviceInfo {
		return serviceInfo{Name: "g@@s", LastRefTime: at, Hosts: make([]instance, hosts)}
	}
	w.listed("public", info(1000, 1), true)
	w.listed("public", info(999, 0), false)
	w.listed("public", info(500, 2), true)
	if len(heard) != 2 || heard[1] != 2 {
		t.Errorf("the lists that count have %v instances", heard)
	}
}
