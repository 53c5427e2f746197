package bridge

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/naming"
)

// The kinds of objects that are compared.
const (
	KindNamespace  = "namespace"
	KindConfig     = "config"
	KindGray       = "gray release"
	KindInstance   = "persistent instance"
	KindEphemeral  = "ephemeral instance"
	KindUser       = "user"
	KindPermission = "permission"
)

// subject is a group of objects that are read together: a config with its gray releases, the
// persistent instances of a service, or all namespaces. Each object is a part of its subject.
type subject struct {
	Kind      string `json:"kind"`
	Namespace string `json:"n,omitempty"`
	Group     string `json:"g,omitempty"`
	Name      string `json:"d,omitempty"`
}

var allNamespaces = subject{Kind: KindNamespace}

func configSubject(k configs.Key) subject { return subject{KindConfig, k.Namespace, k.Group, k.DataID} }
func serviceSubject(k naming.Key) subject { return subject{KindInstance, k.Namespace, k.Group, k.Name} }

func (s subject) configKey() configs.Key {
	return configs.Key{Namespace: s.Namespace, Group: s.Group, DataID: s.Name}
}

func (s subject) serviceKey() naming.Key {
	return naming.Key{Namespace: s.Namespace, Group: s.Group, Name: s.Name}
}

func (s subject) compare(o subject) int {
	return cmp.Or(cmp.Compare(s.Kind, o.Kind), cmp.Compare(s.Namespace, o.Namespace), cmp.Compare(s.Group, o.Group),
		cmp.Compare(s.Name, o.Name))
}

// shards is the number of documents that the baseline is split into, because a document is limited
// to 1 MiB.
const shards = 64

func (s subject) shard() int { return int(s.hash() % shards) }

func (s subject) hash() uint32 {
	h := fnv.New32a()
	h.Write([]byte(s.configKey().String()))
	return h.Sum32()
}

// entry is the baseline of one object.
type entry struct {
	merge.Base
	// Copy means that a persistent instance on the remote is the bridge's copy.
	Copy bool `json:"copy,omitempty"`
	// Claims is the count of an instance's claims that its copy on the remote reflects.
	Claims int `json:"claims,omitempty"`

	sentAt time.Time // of Base.Sent; not stored
}

// baseline is what both sides last agreed on. It is safe for concurrent use.
type baseline struct {
	documents Documents
	settings  Settings

	mu      sync.Mutex
	entries [shards]map[subject]map[string]entry // by part
	dirty   [shards]bool

	saveMu   sync.Mutex
	versions [shards]uint64
}

func shardDocument(i int) string { return fmt.Sprintf("%s/configurations/%02d", Document, i) }

// baselineDocument is one shard of the baseline as it is stored.
type baselineDocument struct {
	Bridge  string         `json:"bridge"` // Settings.ID
	To      string         `json:"to"`     // Settings.To
	Objects []storedObject `json:"objects,omitempty"`
	// A shard of release 0.1.0-dev has only these checksums.
	Configurations []storedSum `json:"configurations,omitempty"`
	Releases       []storedSum `json:"releases,omitempty"`
}

type storedObject struct {
	subject
	Part string `json:"part,omitempty"`
	entry
}

type storedSum struct {
	Namespace string `json:"n,omitempty"`
	Group     string `json:"g"`
	DataID    string `json:"d"`
	Sum       string `json:"s"` // the MD5; for a gray release, then a space and the beta IPs
	Release   string `json:"r,omitempty"`
}

// loadBaseline reads the baseline from the store. What an earlier bridge to the same remote has
// left, or what the settings exclude, becomes [merge.Base.Early].
func loadBaseline(documents Documents, settings Settings) (*baseline, error) {
	b := &baseline{documents: documents, settings: settings}
	for i := range shards {
		b.entries[i] = map[subject]map[string]entry{}
		doc, version, err := readShard(documents, i)
		if err != nil {
			return nil, err
		}
		b.versions[i] = version
		if doc.Bridge != settings.ID && !settings.sameRemote(Settings{To: doc.To}) {
			continue
		}
		if doc.Objects == nil {
			for _, s := range slices.Concat(doc.Configurations, doc.Releases) {
				md5, ips, _ := strings.Cut(s.Sum, " ")
				fields := merge.Fields{fieldContent: md5}
				if configs.Variant(s.Release) == configs.Beta {
					fields[fieldBetaIPs] = ips
				}
				doc.Objects = append(doc.Objects, storedObject{
					subject{KindConfig, s.Namespace, s.Group, s.DataID},
					s.Release,
					entry{Base: merge.Base{Fields: fields}},
				})
			}
		}
		for _, o := range doc.Objects {
			if doc.Bridge != settings.ID || !o.Early && !settings.selectsObject(o.subject, o.Part) {
				o.Early, b.dirty[i] = true, true
				// Copies have been withdrawn, and a merge begins with the instances of both sides.
				if o.Copy || o.Kind == KindInstance && settings.MergePersistent {
					continue
				}
			}
			if b.entries[i][o.subject] == nil {
				b.entries[i][o.subject] = map[string]entry{}
			}
			if o.Sent != nil && !o.Early {
				o.sentAt = time.Now() // at the latest
			}
			b.entries[i][o.subject][o.Part] = o.entry
		}
	}
	return b, nil
}

// baselineInstances returns the persistent instances that the stored baseline knows, whichever
// bridge or import has written it, by [importedName].
func baselineInstances(documents Documents) (map[string]bool, error) {
	known := map[string]bool{}
	for i := range shards {
		doc, _, err := readShard(documents, i)
		if err != nil {
			return nil, err
		}
		for _, o := range doc.Objects {
			if o.Kind == KindInstance {
				known[importedName(o.serviceKey(), o.Part)] = true
			}
		}
	}
	return known, nil
}

func readShard(documents Documents, i int) (doc baselineDocument, version uint64, err error) {
	data, version, err := documents.Document(shardDocument(i))
	if err != nil || len(data) == 0 {
		return doc, version, err
	}
	if err := json.Unmarshal(data, &doc); err != nil {
		return doc, version, fmt.Errorf("read document %s: %w", shardDocument(i), err)
	}
	return doc, version, nil
}

// of returns the entries of a subject by part.
func (b *baseline) of(s subject) map[string]entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return maps.Clone(b.entries[s.shard()][s])
}

func (b *baseline) get(s subject, part string) entry {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.entries[s.shard()][s][part]
}

// set replaces an entry in memory. The zero entry removes it.
func (b *baseline) set(s subject, part string, e entry) {
	i := s.shard()
	if e.Fields == nil && e.Sent == nil {
		e = entry{}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	parts := b.entries[i][s]
	before := parts[part]
	if reflect.DeepEqual(before, e) {
		return
	}
	before.sentAt = e.sentAt
	b.dirty[i] = b.dirty[i] || !reflect.DeepEqual(before, e)
	if parts == nil {
		parts = map[string]entry{}
		b.entries[i][s] = parts
	}
	parts[part] = e
	if e.Fields == nil && e.Sent == nil {
		delete(parts, part)
	}
	if len(parts) == 0 {
		delete(b.entries[i], s)
	}
}

// subjects returns the subjects of a kind that have entries.
func (b *baseline) subjects(kind string) (out []subject) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, shard := range b.entries {
		for s := range shard {
			if s.Kind == kind {
				out = append(out, s)
			}
		}
	}
	return out
}

// stale reports whether another leader has written the baseline since it was loaded.
func (b *baseline) stale() bool {
	b.saveMu.Lock()
	defer b.saveMu.Unlock()
	for i := range shards {
		if _, version, err := b.documents.Document(shardDocument(i)); err == nil && version > b.versions[i] {
			return true
		}
	}
	return false
}

// save persists the shards that have changed. It fails if the baseline is [baseline.stale].
func (b *baseline) save(ctx context.Context) error {
	b.saveMu.Lock()
	defer b.saveMu.Unlock()
	for i := range shards {
		doc, dirty := b.takeShard(i)
		if !dirty {
			continue
		}
		data, err := json.Marshal(doc)
		if err != nil {
			return err
		}
		version, err := b.documents.PutDocument(ctx, shardDocument(i), b.versions[i], data)
		if err != nil {
			b.mu.Lock()
			b.dirty[i] = true
			b.mu.Unlock()
			return fmt.Errorf("save the sync state: %w", err)
		}
		b.versions[i] = version
	}
	return nil
}

// takeShard returns a shard if it has changed, and marks it as saved.
func (b *baseline) takeShard(i int) (doc baselineDocument, dirty bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.dirty[i] {
		return doc, false
	}
	b.dirty[i] = false
	doc = baselineDocument{Bridge: b.settings.ID, To: b.settings.To}
	for s, parts := range b.entries[i] {
		for part, e := range parts {
			doc.Objects = append(doc.Objects, storedObject{s, part, e})
		}
	}
	return doc, true
}

// setEarly records that an object predates the bridge, unless more is known about it.
func (b *baseline) setEarly(s subject, part string) {
	if b.get(s, part).Fields == nil {
		b.set(s, part, entry{Base: merge.Base{Fields: merge.Fields{}, Early: true}})
	}
}
