package reconcile

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/progress"
)

// Source reads the objects of a server.
type Source interface {
	Contents(context.Context, backup.Kind) iter.Seq2[*backup.Object, error]
}

type listing = iter.Seq2[*backup.Object, error]

// Target is a server whose namespaces and configs can be written.
type Target interface {
	Source
	// Put creates or overwrites an object. An error of kind [errdefs.KindInvalid] or
	// [errdefs.KindRejected] means that the target can never store it.
	Put(ctx context.Context, o *backup.Object, exists bool) error
	// Remove deletes an object. A config has only its name.
	Remove(context.Context, *backup.Object) error
}

// Outcome is the result of [Configs].
type Outcome struct {
	Changed int     // objects written or removed
	Skipped []error // one for each object that could not be copied
}

// writeConcurrency is the number of configs written in parallel. Clients of an empty target get
// "config not found" meanwhile.
const writeConcurrency = 16

// Configs makes the namespaces and configs of a target equal to those of a source. It removes
// nothing unless it has read the whole source, so a source must end its listing with an error if it
// may have skipped objects.
func Configs(ctx context.Context, from Source, to Target) (_ Outcome, err error) {
	p := pass{to: to}
	extra := map[backup.Kind]map[string]existing{}
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configs} {
		extra[kind], err = list(ctx, to, kind)
		if err != nil {
			return p.Outcome, err
		}
		if err := p.copy(ctx, kind, from.Contents(ctx, kind), extra[kind]); err != nil {
			return p.Outcome, err
		}
	}
	if p.incomplete {
		return p.Outcome, nil
	}
	for _, kind := range []backup.Kind{backup.Configs, backup.Namespaces} {
		done := 0
		for id, e := range extra[kind] {
			if err := to.Remove(ctx, e.name); err != nil {
				return p.Outcome, fmt.Errorf("remove %s: %w", id, err)
			}
			p.Changed++
			done++
			progress.Report(ctx, "removing "+string(kind), done, len(extra[kind]))
		}
	}
	return p.Outcome, nil
}

// existing is an object of the target, without its content.
type existing struct {
	name *backup.Object
	sum  digest
}

func list(ctx context.Context, s Source, kind backup.Kind) (map[string]existing, error) {
	all := map[string]existing{}
	for o, err := range s.Contents(ctx, kind) {
		if errors.As(err, new(*backup.OmittedError)) {
			continue
		}
		if err != nil {
			return nil, err
		}
		all[o.ID()] = existing{idOf(o).name(), checksum(o)}
		progress.Report(ctx, "listing "+string(kind), len(all), 0)
	}
	return all, nil
}

// digest identifies what both Nactor and Nacos 1.4 keep of an object.
type digest [sha256.Size]byte

// absent is the digest of no object.
var absent digest

func checksum(o *backup.Object) digest {
	if o == nil {
		return absent
	}
	var value any = o.Namespace
	if o.Config != nil {
		c := *o.Config
		c.Type, c.EncryptedDataKey = string(configs.TypeOf(c.Type)), ""
		c.Tags, c.BetaIPs = slices.Sorted(slices.Values(c.Tags)), slices.Sorted(slices.Values(c.BetaIPs))
		if c.GrayRelease != "" {
			c = backup.Config{Content: c.Content, BetaIPs: c.BetaIPs}
		}
		value = c
	}
	text, _ := json.Marshal(value) // cannot fail
	return sha256.Sum256(text)
}

// pass is one run of [Configs].
type pass struct {
	to         Target
	incomplete bool // the source has omitted an object, which the target may have

	mu sync.Mutex
	Outcome
}

// copy writes the objects that differ from have, and deletes all of them from it.
func (p *pass) copy(ctx context.Context, kind backup.Kind, objects listing, have map[string]existing) error {
	done := 0
	var writes errgroup.Group
	writes.SetLimit(writeConcurrency)
	for o, err := range objects {
		if errors.As(err, new(*backup.OmittedError)) {
			p.incomplete = true
			p.record(err)
			continue
		}
		if err != nil {
			return errors.Join(err, writes.Wait())
		}
		id := o.ID()
		old, exists := have[id]
		delete(have, id)
		done++
		if !exists || old.sum != checksum(o) {
			if o.Config != nil && o.Config.GrayRelease != "" { // written before its config, it would count as outdated
				_ = writes.Wait() // the last call returns the error
			}
			writes.Go(func() error { return p.put(ctx, o, exists) })
		}
		progress.Report(ctx, "copying "+string(kind), done, 0)
	}
	return writes.Wait()
}

func (p *pass) put(ctx context.Context, o *backup.Object, exists bool) error {
	err := p.to.Put(ctx, o, exists)
	if err != nil {
		err = fmt.Errorf("copy %s: %w", o.ID(), err)
		if !errdefs.IsRejection(err) {
			return err
		}
	}
	p.record(err)
	return nil
}

// record counts a change, or notes why an object was skipped.
func (p *pass) record(skipped error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if skipped != nil {
		p.Skipped = append(p.Skipped, skipped)
	} else {
		p.Changed++
	}
}
