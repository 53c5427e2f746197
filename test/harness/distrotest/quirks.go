package distrotest

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/sys/wake"
)

// Quirks are what a real node shows when it is busy, has just started, or has a past. The zero value
// has none of them.
type Quirks struct {
	// RequestTime is how long each HTTP request occupies one of the four cores of the node.
	RequestTime time.Duration
	// CreateTime is how long a request with instance lists takes for each service that is new to the node.
	CreateTime time.Duration
	// SlowReads is how long a GET of services or instances takes. The response is half that old.
	SlowReads time.Duration
	// ListLag is the time from the acknowledgment of a persistent write until the node lists it. Writes
	// are listed in their order. Lowering it releases those that wait.
	ListLag time.Duration
	// NoStatusFor is how long after its start the node sends no status checksums: a minute in Nacos.
	NoStatusFor time.Duration
	// ReplayTime is how long an Empty node with RaftFirst takes for each entry of the group's log that its
	// snapshot lacks. If that outlasts its start, it repeats old service deletions in the whole cluster.
	ReplayTime time.Duration
	// ReadBeforeJoining makes a node with RaftFirst miss the group's services unless it is a peer already.
	ReadBeforeJoining bool
}

// SetQuirks changes the quirks of a running node.
func (n *Node) SetQuirks(q Quirks) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listedUpTo() // what is due by the old lag stays listed
	n.quirks = q
}

// MissServices makes the node behave as if it had not seen the creation of the current persistent services.
func (n *Node) MissServices() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.missedUpTo = n.Raft.currentSeq()
}

func (n *Node) currentQuirks() Quirks {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.quirks
}

// listedUpTo returns the sequence number of the last log entry that the node lists. It needs n.mu.
func (n *Node) listedUpTo() int {
	n.notified = n.Raft.writtenBy(time.Now().Add(-n.quirks.ListLag), n.notified)
	return n.notified
}

const cores = 4

// work applies [Quirks.RequestTime].
func (n *Node) work(ctx context.Context) {
	if d := n.currentQuirks().RequestTime; d > 0 {
		n.cores <- struct{}{}
		_ = wake.Sleep(ctx, d) // if the client has gone, nobody reads the response
		<-n.cores
	}
}

// create applies [Quirks.CreateTime].
func (n *Node) create(lists distro.Datums) {
	var delay time.Duration
	n.mu.Lock()
	for k := range lists {
		if _, known := n.services[k]; !known {
			delay += n.quirks.CreateTime
		}
	}
	n.mu.Unlock()
	if delay > 0 {
		_ = wake.Sleep(n.ctx, delay) // if the node stops, nobody reads the response
	}
}

// serveSlowly applies [Quirks.SlowReads].
func (n *Node) serveSlowly(h http.Handler, w http.ResponseWriter, r *http.Request) {
	delay := n.currentQuirks().SlowReads
	path, _ := strings.CutPrefix(r.URL.Path, "/nacos/v1/ns/")
	if kind, _, _ := strings.Cut(path, "/"); delay == 0 || r.Method != http.MethodGet || kind != "catalog" && kind != "instance" && kind != "service" {
		h.ServeHTTP(w, r)
		return
	}
	_ = wake.Sleep(r.Context(), delay/2) // if the client has gone, nobody reads the response
	response := httptest.NewRecorder()
	h.ServeHTTP(response, r)
	_ = wake.Sleep(r.Context(), delay/2)
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	response.Body.WriteTo(w)
}
