package server

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Source tells what another server keeps.
type Source interface {
	// Contents yields the objects of a kind.
	Contents(context.Context, backup.Kind) iter.Seq2[*backup.Object, error]
	// Revision differs when a namespace or configuration has changed.
	Revision(context.Context) (string, error)
}

// Mirror makes the namespaces and configurations here exactly those of a source, and returns which
// revision this was. Left are objects that cannot be here. After an error something may be missing
// here, but nothing was removed that the source has.
func (s *Server) Mirror(ctx context.Context, from Source) (revision string, left []error, err error) {
	if err := s.Configs.Sync(ctx); err != nil { // what this node shows decides what is written
		return "", nil, err
	}
	if revision, err = from.Revision(ctx); err != nil {
		return "", nil, err
	}
	complete := true
	there := map[string]bool{} // namespaces, and configurations, whose ids have slashes
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configurations} {
		for o, err := range from.Contents(ctx, kind) {
			if errors.As(err, new(*backup.Untold)) {
				left, complete = append(left, err), false
				continue
			}
			if err != nil {
				return "", left, err
			}
			there[o.ID()] = true
			_, err = s.Put(ctx, o, Rules{Overwrite: true})
			if k := naming.KindOf(err); err != nil && k != naming.KindInvalid && k != naming.KindRejected {
				return "", left, fmt.Errorf("copy %s: %w", o.ID(), err)
			}
			if err != nil {
				left = append(left, fmt.Errorf("%s: %w", o.ID(), err))
			}
		}
	}
	// A list that has changed while it was read may lack something.
	if now, err := from.Revision(ctx); err != nil || now != revision {
		return "", left, errors.Join(err, errors.New("the configurations have changed while they were read"))
	}
	if !complete { // what it does not tell may be here
		return revision, left, nil
	}
	for _, name := range s.Configs.Names() {
		if !there[backup.ConfigID(name)] {
			if err := s.Configs.Remove(ctx, name, configs.Author{}); err != nil {
				return "", left, fmt.Errorf("remove %s: %w", backup.ConfigID(name), err)
			}
		}
	}
	for _, ns := range s.Settings.Namespaces() {
		if !there[ns.ID] {
			if err := s.Settings.RemoveNamespace(ctx, ns.ID); err != nil {
				return "", left, fmt.Errorf("remove namespace %s: %w", ns.ID, err)
			}
		}
	}
	return revision, left, nil
}
