package distrotest

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/magiconair/properties"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/sys/network"
)

// Processes runs the nodes of one cluster as Java does: from a command line and the files of a home.
type Processes struct {
	t      testing.TB
	ports  sync.Map // address → a channel that is full while a node listens there
	timing Timing

	mu      sync.Mutex
	raft    *Raft
	alive   int
	quirks  map[string]Quirks // by address
	running map[string]*Node
}

// NewProcesses returns a cluster in which no node runs yet.
func NewProcesses(t testing.TB, timing Timing) *Processes {
	return &Processes{t: t, timing: timing, quirks: map[string]Quirks{}, running: map[string]*Node{}}
}

// SetQuirks sets the quirks of the node at an address, now and for its later starts.
func (s *Processes) SetQuirks(address string, q Quirks) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.quirks[address] = q
	if node := s.running[address]; node != nil {
		node.SetQuirks(q)
	}
}

// Node returns the node that runs at an address or ran there last, or nil.
func (s *Processes) Node(address string) *Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running[address]
}

// property returns a system property of a command line, or "".
func property(args []string, name string) string {
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, "-D"+name+"="); ok {
			return value
		}
	}
	return ""
}

// Run runs the node of a command line until ended is closed.
func (s *Processes) Run(args []string, on network.Network, ended <-chan struct{}) {
	home, warmUp := property(args, "nacos.home"), property(args, "nacos.naming.data.warmup") == "true"
	cleansLate := property(args, "nacos.naming.empty-service.clean.initial-delay-ms")
	settings, err := properties.LoadFile(filepath.Join(home, "conf/application.properties"), properties.ISO_8859_1)
	if err != nil {
		s.t.Error(err)
		return
	}
	address := net.JoinHostPort(settings.GetString("server.address", ""), settings.GetString("server.port", ""))
	// A real process frees its ports as it exits; a simulated node does so a moment later.
	ports, _ := s.ports.LoadOrStore(address, make(chan struct{}, 1))
	ports.(chan struct{}) <- struct{}{}
	defer func() { <-ports.(chan struct{}) }()
	data := filepath.Join(home, "data/protocol/raft", distro.PersistentGroup)
	_, err = os.Stat(filepath.Join(data, "LOG"))
	empty := err != nil
	var files map[naming.Key]Service
	if empty {
		files, err = ReadFiles(home)
	}
	if err := errors.Join(err, os.MkdirAll(data, 0o755), os.WriteFile(filepath.Join(data, "LOG"), nil, 0o644)); err != nil {
		s.t.Error(err)
		return
	}
	var extra []byte
	for _, name := range []string{"conf/application.yaml", "conf/application.yml"} {
		text, _ := os.ReadFile(filepath.Join(home, name))
		extra = append(extra, text...)
	}
	modTime := membersModTime(home) // before reading the file, so that no change is missed
	list := readMembers(home)
	raft := s.join(empty, list)
	defer s.leave()

	s.mu.Lock()
	quirks := s.quirks[address]
	s.mu.Unlock()
	var saved struct{ Value json.RawMessage }
	if text, err := os.ReadFile(filepath.Join(home, switchesFile)); err == nil && json.Unmarshal(text, &saved) != nil {
		s.t.Errorf("the switches of %s are not valid JSON: %s", home, text)
	}
	timing := s.timing
	if cleansLate != "" {
		timing.Clean = 0
	}
	node := Start(s.t, address, list, Options{
		Raft: raft, Timing: timing, Empty: empty, Abort: ended, LocalSwitches: saved.Value, Files: files, Witnesses: true,
		Home: home, Quirks: quirks, Network: on,
		WarmUp:    warmUp || settings.GetBool(distro.WarmUpKey, false) || strings.Contains(string(extra), distro.WarmUpKey+": true"),
		SelfJoin:  !warmUp, // nactor upgrade return must also cope with a release that does not
		RaftFirst: strings.Contains(string(extra), "conf/nactor-join.xml"),
		Gated:     func() bool { return strings.Contains(string(extra), "conf/nactor-gate.xml") && distro.GateClosed(home) },
	})
	defer node.Stop()
	s.mu.Lock()
	s.running[address] = node
	node.SetQuirks(s.quirks[address]) // they may have changed during the start
	s.mu.Unlock()
	t := time.NewTicker(s.timing.Report)
	defer t.Stop()
	for {
		select {
		case <-ended:
			return
		case <-t.C:
		}
		if now := membersModTime(home); now != modTime {
			modTime = now
			next := readMembers(home)
			if len(next) == 0 {
				continue
			}
			node.SetMembers(next)
			if !slices.Equal(next, list) { // Nacos rewrites the file after reading it
				list = next
				text := "#" + time.Now().Format(time.RFC3339Nano) + "\n" + strings.Join(slices.Sorted(slices.Values(next)), "\n") + "\n"
				if err := os.WriteFile(filepath.Join(home, membersFile), []byte(text), 0o644); err != nil {
					s.t.Error(err)
				}
			}
		}
	}
}

// join returns the raft group for a starting node. A node without data starts a new group if no
// other node is running.
func (s *Processes) join(empty bool, list []string) *Raft {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.raft == nil || s.alive == 0 && empty {
		s.raft = NewRaft(list...)
	}
	s.alive++
	return s.raft
}

func (s *Processes) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive--
}

const (
	membersFile  = "conf/cluster.conf"
	switchesFile = "data/naming/data/com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
)

// membersModTime returns the modification time of cluster.conf.
func membersModTime(home string) time.Time {
	info, err := os.Stat(filepath.Join(home, membersFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// readMembers returns the sorted addresses in cluster.conf.
func readMembers(home string) []string {
	text, _ := os.ReadFile(filepath.Join(home, membersFile))
	var list []string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		list = append(list, strings.Fields(line)...)
	}
	return slices.Sorted(slices.Values(list))
}
