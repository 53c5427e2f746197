package bridge

import (
	"context"
	"strings"
	"testing"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/naming"
)

var claimedService = naming.Key{Namespace: "public", Group: "g", Name: "s"}

// claimsRig is a bridge on a store that counts its use, and on a registry of one service.
type claimsRig struct {
	*testing.T
	naming.Reader
	stored        memoryDocuments
	bridge        *Bridge
	view          naming.View
	reads, writes int
}

func newClaimsRig(t *testing.T, stored memoryDocuments) *claimsRig {
	r := &claimsRig{T: t, stored: stored}
	r.bridge = New(Config{Documents: r, Registry: r, Views: r})
	r.must(r.bridge.claims.load(r))
	r.reads = 0
	return r
}

func (r *claimsRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *claimsRig) Document(name string) ([]byte, uint64, error) {
	r.reads++
	return r.stored.Document(name)
}

func (r *claimsRig) DocumentNames(prefix string) ([]string, error) {
	return r.stored.DocumentNames(prefix)
}

func (r *claimsRig) PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error) {
	r.writes++
	version, err := r.stored.PutDocument(ctx, name, version, value)
	if err == nil {
		r.bridge.DocumentChanged(name, value, version)
	}
	return version, err
}

func (r *claimsRig) View(naming.Key) *naming.View { return &r.view }

func (r *claimsRig) Do(_ context.Context, _ naming.Key, cmd naming.Command) (naming.Result, error) {
	r.view.Instances = append(r.view.Instances, cmd.(naming.Register).Instance)
	return naming.Result{}, nil
}

func (r *claimsRig) register(port int) {
	r.Helper()
	_, err := r.bridge.Registry().Do(r.Context(), claimedService, naming.Register{Instance: &naming.Instance{IP: "127.0.0.1", Port: port}})
	r.must(err)
}

func serviceObject(port int) *backup.Object {
	in := &naming.Instance{IP: "127.0.0.1", Port: port, Cluster: "DEFAULT", Weight: 1}
	return &backup.Object{Service: backup.ServiceOf(claimedService, naming.ServiceMeta{}, []*naming.Instance{in})}
}

func (r *claimsRig) put(port int, opts server.PutOptions) {
	r.Helper()
	_, err := (&server.Server{Registry: r.bridge.Registry(), Reader: r}).Put(r.Context(), serviceObject(port), opts)
	r.must(err)
}

// wantPorts checks which of the ports 1 to 4 the stored shard names.
func (r *claimsRig) wantPorts(want string) {
	r.Helper()
	data, _, _ := r.stored.Document(claimsDocumentName(claimedService))
	got := ""
	for _, port := range []string{"1", "2", "3", "4"} {
		if strings.Contains(string(data), "127.0.0.1:"+port) {
			got += port
		}
	}
	if got != want || want == "" && len(data) > 0 {
		r.Errorf("want the ports %q in %s", want, data)
	}
}

func TestRegistrationWithoutBridge(t *testing.T) {
	r := newClaimsRig(t, memoryDocuments{})
	r.put(1, server.PutOptions{Import: true})
	r.wantPorts("1")

	r = newClaimsRig(t, r.stored) // a restart
	r.register(2)
	r.put(3, server.PutOptions{})
	if r.reads+r.writes > 0 {
		t.Errorf("a registration and a restore made %d reads and %d writes", r.reads, r.writes)
	}
	r.register(1) // it is the application's now
	r.wantPorts("")
}

func TestRemovalLastsWhileACopyMayBeListed(t *testing.T) {
	for name, tt := range map[string]struct {
		baseline entry
		lasts    bool
	}{
		"the remote has followed":   {entry{}, false},
		"a copy was just sent":      {entry{Base: merge.Base{Sent: merge.Fields{}}, sentAt: time.Now()}, true},
		"that copy has not arrived": {entry{Base: merge.Base{Sent: merge.Fields{}}, sentAt: time.Now().Add(-maxWriteDelay)}, false},
	} {
		const part = "127.0.0.1:1"
		c, removed := &comparer{cfg: Config{Documents: memoryDocuments{}}, settings: Settings{ID: "id"}}, time.Now()
		_ = updateClaims(t.Context(), c.cfg.Documents, c.settings, claimedService, func(doc *claimsDocument, _ Settings) bool {
			doc.Removed[importedName(claimedService, part)] = removed
			return true
		})
		mergedWriter{&instanceWriter{comparer: c, key: claimedService, removed: removed}}.track(t.Context(), part, &tt.baseline)
		doc, _, err := readClaims(c.cfg.Documents, c.settings, claimedService)
		if lasts := doc.recentlyRemoved(importedName(claimedService, part)); err != nil || lasts != tt.lasts {
			t.Errorf("%s: the removal lasts: %t (%v)", name, lasts, err)
		}
	}
}

func TestPruneCounts(t *testing.T) {
	r := newClaimsRig(t, memoryDocuments{})
	r.must(r.bridge.put(t.Context(), Settings{ID: "a", To: "old"}))
	r.register(1)
	r.register(2)
	earlier := r.bridge.claims.snapshot()
	r.register(3)
	r.view.Instances = r.view.Instances[:1] // 2 is gone, and 3 may be on its way
	r.must(r.bridge.pruneClaims(t.Context(), earlier))
	r.wantPorts("13")

	writes := r.writes
	r.must(r.bridge.pruneClaims(t.Context(), earlier))
	if r.writes != writes {
		t.Error("a shard was rewritten without a change")
	}
	r.must(r.bridge.put(t.Context(), Settings{}))
	r.must(r.bridge.pruneClaims(t.Context(), nil))
	r.wantPorts("")
}

// Release 0.2.0 kept the counts of stopped bridges and shards without claims, and marked whatever
// was restored.
func TestPruneClaimsOfOlderRelease(t *testing.T) {
	const shard = `{"bridge":"stopped","counts":{"public@@g@@s":{"127.0.0.1:1":2}},
		"imported":{"public@@g@@s 127.0.0.1:2":true,"public@@g@@s 127.0.0.1:3":true}}`
	r := newClaimsRig(t, memoryDocuments{
		claimsDocumentName(claimedService): {[]byte(shard)},
		claimsShardName(0):                 {[]byte(`{"bridge":"","counts":{}}`)},
		claimsShardName(1):                 {[]byte(`{`)},
	})
	earlier := r.bridge.claims.snapshot()
	imported := &Imported{From: "old"}
	imported.Add(serviceObject(3))
	r.must(r.bridge.recordImport(t.Context(), imported))
	r.put(4, server.PutOptions{Import: true}) // this import has not ended
	r.must(r.bridge.pruneClaims(t.Context(), earlier))
	r.wantPorts("34")
	if left := r.bridge.claims.snapshot(); len(left) != 1 {
		t.Errorf("shards are left: %v", left)
	}
}
