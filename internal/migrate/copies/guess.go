package copies

import (
	"context"
	"slices"

	"nactor/internal/events"
	"nactor/internal/naming"
)

// guess keeps the values of the copies that a registration lacks. own is what the application is known to
// have registered with Nacos: those values are not an operator's.
func (c *Config) guess(ctx context.Context, t target, copied, registered, own []*naming.Instance) error {
	patch := edits(copied, registered, own)
	if v := c.Reader.View(t.Key); v != nil {
		patch.Guesses = patch.Guesses.Without(v.Overrides[t.Addr].Sets)
	}
	if len(patch.Guesses) == 0 {
		return nil
	}
	return c.infer(ctx, t, copied[0], patch, patch.Guesses.Fields())
}

// infer stores and reports an override of a copy. The report has no values, which may be secret.
func (c *Config) infer(ctx context.Context, t target, copied *naming.Instance, patch naming.Patch, fields []string) error {
	if _, err := c.Registry.Do(ctx, t.Key, patch); err != nil {
		return err
	}
	c.Logger.Info("inferred an override: the instance keeps what Nacos listed; nactor instance reset ends that",
		"service", t.Key, "ip", t.IP, "port", t.Port, "fields", fields)
	c.Record(events.Event{
		Kind: events.OverrideInferred, Resource: events.Service(t.Key),
		IP: t.IP, Port: t.Port, Cluster: t.Cluster, Persistent: !copied.Ephemeral, Details: &events.Details{Changed: fields},
	})
	c.AwaitPeers(ctx) // the registration bypasses raft, and would overtake the override
	return nil
}

// revisionKeys are metadata that Dubbo changes with each start or export. If they differ, the copy
// is outdated, and pinning its metadata would break calls.
var revisionKeys = []string{"timestamp", "dubbo.metadata.revision"}

// edits returns the values that all copies at an address have, and a registration lacks.
func edits(copied, registered, own []*naming.Instance) naming.Patch {
	first := copied[0]
	patch := naming.Patch{Addr: first.Addr(), Guesses: guessesAbout(naming.WeightField, copied, registered, own)}
	if patch.Guesses != nil {
		patch.Weight = new(first.Weight)
	}
	if first.Enabled && offline(registered) { // it starts offline, and a deployment script brings it online
		if found := guessesAbout(naming.EnabledField, copied, registered, own); found != nil {
			patch.Enabled, patch.Guesses = new(true), append(patch.Guesses, found...)
		}
	}
	var metadata []naming.Pair
	var guesses naming.Guesses
	for _, pair := range first.Metadata.Pairs() {
		found := guessesAbout(naming.MetadataField(pair.Key), copied, registered, own)
		if found == nil {
			continue
		}
		if slices.Contains(revisionKeys, pair.Key) {
			return patch
		}
		metadata = append(metadata, pair)
		guesses = append(guesses, found...)
	}
	if metadata != nil {
		patch.Metadata = new(naming.NewMetadata(metadata...))
		patch.Guesses = append(patch.Guesses, guesses...)
	}
	return patch
}

// guessesAbout returns nil unless the copies agree on a field, a registration differs, and the value is not own.
func guessesAbout(f naming.Field, copied, registered, own []*naming.Instance) (guesses naming.Guesses) {
	differs := func(in *naming.Instance) bool { return f.Of(in) != f.Of(copied[0]) }
	if slices.ContainsFunc(copied, differs) || !slices.ContainsFunc(registered, differs) || isOwn(f, copied[0], own) {
		return nil
	}
	varies := func(in *naming.Instance) bool { return f.Of(in) != f.Of(registered[0]) }
	if len(copied) < len(registered) && slices.ContainsFunc(registered, varies) { // the copies may lack the entry that differs
		return nil
	}
	for _, in := range registered {
		if g := (naming.Guess{Field: f, First: f.Of(in)}); !slices.Contains(guesses, g) {
			guesses = append(guesses, g)
		}
	}
	return guesses
}

func isOwn(f naming.Field, copied *naming.Instance, own []*naming.Instance) bool {
	return slices.ContainsFunc(own, func(in *naming.Instance) bool { return f.Of(in) == f.Of(copied) })
}

// offlineByItself is false for a persistent instance, because a rollback registers a drained one as offline.
func offlineByItself(offline *naming.Instance, own []*naming.Instance) bool {
	return offline.Ephemeral && isOwn(naming.EnabledField, offline, own)
}
