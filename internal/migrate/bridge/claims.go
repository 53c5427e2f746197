package bridge

import (
	"context"
	"encoding/json"
	"fmt"

	"nactor/internal/backup/server"
	"nactor/internal/naming"
)

// When a persistent instance that both sides have is deregistered on the remote, either its
// application has migrated or someone has taken it out of service. The registry cannot tell these
// apart, because registering an imported instance again changes nothing. So each local registration
// during a bridge is counted as a claim.

// claimsDocument is one shard of the claims as it is stored.
type claimsDocument struct {
	Bridge string                    `json:"bridge"` // Settings.ID
	Counts map[string]map[string]int `json:"counts"` // by service and address
}

func claimsDocumentName(key naming.Key) string {
	return fmt.Sprintf("%s/claims/%02d", Document, serviceSubject(key).shard())
}

func readClaims(documents Documents, settings Settings, key naming.Key) (doc claimsDocument, version uint64, err error) {
	data, version, err := documents.Document(claimsDocumentName(key))
	if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, &doc)
	}
	if doc.Bridge != settings.ID || doc.Counts == nil {
		doc = claimsDocument{settings.ID, map[string]map[string]int{}}
	}
	return doc, version, err
}

// Registry returns the registry for clients' requests. It records their claims.
func (b *Bridge) Registry() naming.Registry { return claimingRegistry{b} }

type claimingRegistry struct{ *Bridge }

func (r claimingRegistry) Do(ctx context.Context, key naming.Key, cmd naming.Command) (naming.Result, error) {
	if register, ok := cmd.(naming.Register); ok && !register.Instance.Ephemeral && !server.Restoring(ctx) {
		if err := r.claim(ctx, key, register.Instance); err != nil {
			return naming.Result{}, naming.Unavailable("record the registration for the bridge: %w", err)
		}
	}
	return r.cfg.Registry.Do(ctx, key, cmd)
}

func (b *Bridge) claim(ctx context.Context, key naming.Key, in *naming.Instance) error {
	settings, err := b.Settings()
	if err != nil || !settings.selects(key) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	for {
		doc, version, err := readClaims(b.cfg.Documents, settings, key)
		if err != nil {
			return err
		}
		if doc.Counts[key.String()] == nil {
			doc.Counts[key.String()] = map[string]int{}
		}
		doc.Counts[key.String()][instancePart(in)]++
		data, err := json.Marshal(doc)
		if err != nil {
			return err
		}
		_, err = b.cfg.Documents.PutDocument(ctx, claimsDocumentName(key), version, data)
		if _, latest, _ := b.cfg.Documents.Document(claimsDocumentName(key)); err == nil || latest == version || ctx.Err() != nil {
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
	return claims != base.Claims || !c.cfg.AllRecordClaims()
}
