package distrotest

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"nactor/internal/migrate/rolling/distro"
)

// replicateTo sends the log to a learner. The first entry stands for the group's creation, and has the
// current services. The others are empty, so that the last index is the sequence number plus one.
func (n *Node) replicateTo(learner string) {
	var batch struct {
		Keys   [][]byte `json:"keys"`
		Values [][]byte `json:"values"`
	}
	put := func(key string, value any) {
		text, _ := json.Marshal(map[string]any{"key": key, "value": value, "timestamp": 1})
		batch.Keys, batch.Values = append(batch.Keys, []byte(key)), append(batch.Values, text)
	}
	g := n.Raft
	g.mu.Lock()
	last := uint64(len(g.written) + 1)
	for k, e := range g.services {
		id := k.Namespace + "##" + k.Grouped()
		if e.settingsSeq > 0 {
			put("com.alibaba.nacos.naming.domains.meta."+id, storedService(k, e.Settings))
		}
		if e.Instances != nil {
			put("com.alibaba.nacos.naming.iplist."+id, map[string]any{"instanceList": e.Instances})
		}
	}
	g.mu.Unlock()
	text, _ := json.Marshal(batch)
	write := appendBytes(appendBytes(nil, 3, text), 5, []byte("Write"))
	request := appendBytes(appendVarint(nil, 8, last), 9, write)
	for size := uint64(len(write)); last > 0; last, size = last-1, 0 {
		request = appendBytes(request, 7, appendVarint(appendVarint(nil, 1, 1), 4, size))
	}
	_ = n.appendEntries(learner, request) // the learner times out
}

func appendBytes(b []byte, field protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), value)
}

func appendVarint(b []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), value)
}

// snapshotSeq returns the sequence number of the snapshot in a home, or 0 if there is none.
func snapshotSeq(home string) int {
	index := 1
	dirs, _ := filepath.Glob(filepath.Join(home, "data/protocol/raft", distro.PersistentGroup, "snapshot/*"))
	for _, dir := range dirs {
		_, _ = fmt.Sscanf(filepath.Base(dir), "snapshot_%d", &index)
	}
	return index - 1
}

// changePeers replaces the peers of the group, given by raft address. It returns JRaft's error message,
// or "" on success.
func (n *Node) changePeers(raftAddresses []string) string {
	var peers []string
	for _, raftAddress := range raftAddresses {
		m := distro.MemberAt(raftAddress)
		peer := net.JoinHostPort(m.IP, strconv.Itoa(m.Port+1000))
		if !slices.Contains(n.Raft.Peers(), peer) {
			if n.appendEntries(raftAddress, nil) != nil {
				return "Peer " + raftAddress + " failed to catch up"
			}
			n.Raft.acknowledge(peer)
		}
		peers = append(peers, peer)
	}
	g := n.Raft
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Now().Before(g.busyUntil) {
		return "Doing another configuration change."
	}
	g.peers = peers
	return ""
}
