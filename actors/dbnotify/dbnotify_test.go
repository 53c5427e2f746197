package dbnotify

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"nactor/internal/configs"
)

// peer records what a node reads again.
type peer struct {
	keys          []configs.Key
	accounts, all int
}

func (p *peer) reread(keys ...configs.Key) {
	if len(keys) == 0 {
		p.accounts++
	}
	p.keys = append(p.keys, keys...)
}

func TestEveryPeerRereadsEachChangeOnce(t *testing.T) {
	peers := map[string]*peer{"b": {}, "c": {}}
	n := Notifier{
		Peers: func() []string { return []string{"b", "c"} },
		Send: func(to, _ string, message proto.Message) {
			p := peers[to]
			Handler(p.reread, func() { p.all++ })("a", message)
		},
	}
	var keys []configs.Key
	var names []configs.Name
	for i := range maxKeysPerMessage + 1 {
		key := configs.Key{Namespace: "prod", Group: "SHOP", DataID: fmt.Sprint(i)}
		keys = append(keys, key)
		names = append(names, configs.Name{Key: key}, configs.Name{Key: key, Variant: configs.Beta})
	}
	n.ConfigsChanged(names)
	n.AccountsChanged()
	n.AllChanged()
	for name, p := range peers {
		if !slices.Equal(p.keys, keys) {
			t.Errorf("%s read %d configs, want exactly the %d that changed", name, len(p.keys), len(keys))
		}
		if p.accounts != 1 || p.all != 1 {
			t.Errorf("%s read the accounts %d times and everything %d times, want each once", name, p.accounts, p.all)
		}
	}
}
