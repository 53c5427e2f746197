package bridge

import (
	"encoding/json"
	"maps"
	"strings"
	"sync"

	"nactor/internal/document"
	"nactor/internal/naming"
)

// claimCache is a node's copy of the claims, and of the settings. It keeps the store off
// the path of registrations that concern no bridge.
type claimCache struct {
	settings document.Latest[*Settings]

	mu     sync.RWMutex
	loaded bool
	shards map[string]cachedClaims // by document name
}

// cachedClaims is one version of a shard. It is immutable.
type cachedClaims struct {
	claimsDocument
	version uint64
	empty   bool
}

// DocumentChanged notifies the bridge of a new version of a document. It does not block.
func (b *Bridge) DocumentChanged(name string, value []byte, version uint64) {
	b.claims.update(name, value, version)
}

func (c *claimCache) update(name string, value []byte, version uint64) {
	if name == Document {
		settings, _ := readSettings(value) // no bridge runs with invalid settings
		c.settings.Update(&settings, version)
	}
	if !strings.HasPrefix(name, claimsPrefix) || version == 0 {
		return
	}
	shard := cachedClaims{version: version, empty: len(value) == 0}
	_ = json.Unmarshal(value, &shard.claimsDocument) // an invalid shard has no claims, and is pruned
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shards == nil {
		c.shards = map[string]cachedClaims{}
	}
	if version > c.shards[name].version {
		c.shards[name] = shard
	}
}

// load reads the documents that were written before this node started.
func (c *claimCache) load(documents Documents) error {
	shards, err := documents.DocumentNames(claimsPrefix)
	if err != nil {
		return err
	}
	for _, name := range append([]string{Document}, shards...) {
		value, version, err := documents.Document(name)
		if err != nil {
			return err
		}
		c.update(name, value, version)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loaded = true
	return nil
}

// needed reports whether a client's registration may have to be recorded: a bridge runs, or it ends
// the status of an import.
func (c *claimCache) needed(key naming.Key, in *naming.Instance) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	settings, _ := c.settings.Load()
	running := settings != nil && settings.On()
	return !c.loaded || running || c.shards[claimsDocumentName(key)].Imported[importedName(key, instancePart(in))]
}

// snapshot returns the shards that are not empty.
func (c *claimCache) snapshot() map[string]cachedClaims {
	c.mu.RLock()
	defer c.mu.RUnlock()
	shards := maps.Clone(c.shards)
	maps.DeleteFunc(shards, func(_ string, shard cachedClaims) bool { return shard.empty })
	return shards
}
