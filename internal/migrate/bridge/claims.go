package bridge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"nactor/internal/backup/server"
	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// When a persistent instance that both sides have is deregistered on the remote, either its
// application has migrated or someone has taken it out of service. The registry cannot tell these
// apart, because registering an imported instance again changes nothing. So each local registration
// during a bridge is counted as a claim, and any local registration ends the status of an import.

// claimsDocument is one shard of the claims as it is stored.
type claimsDocument struct {
	Bridge string                    `json:"bridge"` // Settings.ID
	Counts map[string]map[string]int `json:"counts"` // by service and address
	// Imported has the instances that an import has created and no application has registered since,
	// with or without a bridge. Only their deregistration is copied.
	Imported map[string]bool `json:"imported,omitempty"`
	// Removed has the times of a takeover's local deregistrations that no registration has followed.
	Removed map[string]time.Time `json:"removed,omitempty"`
}

func importedName(key naming.Key, part string) string { return key.String() + " " + part }

// claimShards keeps the documents small: during a bridge each persistent registration rewrites one.
const claimShards = 1 << 14

const claimsPrefix = Document + "/claims/"

func claimsShardName(shard uint32) string { return fmt.Sprintf("%s%04x", claimsPrefix, shard) }

func claimsDocumentName(key naming.Key) string {
	return claimsShardName(serviceSubject(key).hash() % claimShards)
}

// encode returns the stored form, which is empty if there is nothing to keep: the store cannot
// delete a document.
func (doc claimsDocument) encode() ([]byte, error) {
	if len(doc.Counts)+len(doc.Imported)+len(doc.Removed) == 0 {
		return nil, nil
	}
	return json.Marshal(doc)
}

func readClaims(documents Documents, settings Settings, key naming.Key) (doc claimsDocument, version uint64, err error) {
	data, version, err := documents.Document(claimsDocumentName(key))
	if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, &doc)
	}
	if doc.Bridge != settings.ID || doc.Removed == nil {
		doc.Removed = map[string]time.Time{}
	}
	if doc.Bridge != settings.ID || doc.Counts == nil {
		doc.Bridge, doc.Counts = settings.ID, map[string]map[string]int{}
	}
	if doc.Imported == nil {
		doc.Imported = map[string]bool{}
	}
	return doc, version, err
}

// Registry returns the registry for clients' requests. It records their claims.
func (b *Bridge) Registry() naming.Registry { return claimingRegistry{b} }

type claimingRegistry struct{ *Bridge }

func (r claimingRegistry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if d, ok := cmd.(naming.Deregister); ok && !d.Ephemeral && r.TakingOver(key) != "" {
		if err := r.recordRemoval(ctx, key, instancePart(&naming.Instance{IP: d.IP, Port: d.Port})); err != nil {
			return naming.Result{}, errdefs.Unavailable("record the deregistration for the bridge: %w", err)
		}
	}
	register, ok := cmd.(naming.Register)
	switch {
	case !ok || register.Instance.Ephemeral:
	case server.Importing(ctx):
		r.markImported(ctx, key, instancePart(register.Instance))
	case !server.Restoring(ctx) && r.claims.needed(key, register.Instance):
		if err := r.claim(ctx, key, instancePart(register.Instance)); err != nil {
			return naming.Result{}, errdefs.Unavailable("record the registration for the bridge: %w", err)
		}
	}
	return r.cfg.Registry.Do(ctx, key, cmd)
}

// markImported marks an instance that an import is about to create. If that fails, a bridge only
// reports the instance's deregistration instead of copying it.
func (b *Bridge) markImported(ctx context.Context, key naming.Key, part string) {
	if persistentByPart(services.Applications(b.cfg.Views.View(key)))[part] != nil {
		return
	}
	_ = b.updateClaims(ctx, key, func(doc *claimsDocument, _ Settings) bool {
		doc.Imported[importedName(key, part)] = true
		return true
	})
}

func (b *Bridge) claim(ctx context.Context, key naming.Key, part string) error {
	return b.updateClaims(ctx, key, func(doc *claimsDocument, settings Settings) bool {
		imported := doc.Imported[importedName(key, part)]
		delete(doc.Imported, importedName(key, part))
		if !settings.selects(key) {
			return imported
		}
		if doc.Counts[key.String()] == nil {
			doc.Counts[key.String()] = map[string]int{}
		}
		doc.Counts[key.String()][part]++
		delete(doc.Removed, importedName(key, part))
		return true
	})
}

// removalTTL is how long a deregistration here wins against a remote that has not listed the instance yet.
// Its frozen lists can be that late.
const removalTTL = 5 * time.Minute

// recordRemoval records a deregistration in a takeover. The application may have registered the instance on the
// remote just before it moved, and the bridge must not copy that afterwards.
func (b *Bridge) recordRemoval(ctx context.Context, key naming.Key, part string) error {
	return b.updateClaims(ctx, key, func(doc *claimsDocument, settings Settings) bool {
		maps.DeleteFunc(doc.Removed, func(instance string, _ time.Time) bool { return !doc.recentlyRemoved(instance) })
		doc.Removed[importedName(key, part)] = time.Now()
		return settings.MergePersistent
	})
}

func (doc claimsDocument) recentlyRemoved(instance string) bool {
	return time.Since(doc.Removed[instance]) < removalTTL
}

// endRemoval forgets the deregistration of a given time, which the remote has followed. The next
// registration on the remote is then a new one. If the write fails, the record still expires.
func (c *comparer) endRemoval(ctx context.Context, key naming.Key, part string, at time.Time) {
	_ = updateClaims(ctx, c.cfg.Documents, c.settings, key, func(doc *claimsDocument, _ Settings) bool {
		isSame := doc.Removed[importedName(key, part)].Equal(at)
		delete(doc.Removed, importedName(key, part))
		return isSame
	})
}

// updateClaims applies change to a service's shard, and stores that if change returns true.
func (b *Bridge) updateClaims(ctx context.Context, key naming.Key, change func(*claimsDocument, Settings) bool) error {
	settings, err := b.Settings()
	if err != nil {
		return nil
	}
	return updateClaims(ctx, b.cfg.Documents, settings, key, change)
}

func updateClaims(ctx context.Context, documents Documents, settings Settings, key naming.Key, change func(*claimsDocument, Settings) bool) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	for {
		doc, version, err := readClaims(documents, settings, key)
		if err != nil || !change(&doc, settings) {
			return err
		}
		data, err := doc.encode()
		if err != nil {
			return err
		}
		_, err = documents.PutDocument(ctx, claimsDocumentName(key), version, data)
		if _, latest, _ := documents.Document(claimsDocumentName(key)); err == nil || latest == version || ctx.Err() != nil {
			return err
		}
	}
}

// claims returns the claims on a service's instances, by address.
func (c *comparer) claims(key naming.Key) (map[string]int, error) {
	doc, _, err := readClaims(c.cfg.Documents, c.settings, key)
	return doc.Counts[key.String()], err
}

// claimed reports whether an application may have registered an instance locally since the bridge
// last copied it.
func (c *comparer) claimed(claims int, base entry) bool {
	return claims != base.Claims
}
