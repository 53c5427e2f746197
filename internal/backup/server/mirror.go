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

// Source reads the data of another server.
type Source interface {
	// Contents yields the objects of a kind.
	Contents(context.Context, backup.Kind) iter.Seq2[*backup.Object, error]
	// Revision returns a value that changes whenever a namespace or config changes.
	Revision(context.Context) (string, error)
}

// Mirror makes the local namespaces and configs identical to those of the source, and returns the
// source's revision. skipped has an error for each object that could not be copied. After an error
// some objects may be missing locally, but nothing that the source has was removed.
func (s *Server) Mirror(ctx context.Context, from Source) (revision string, skipped []error, err error) {
	if err := s.Configs.Sync(ctx); err != nil { // the local state decides what is written, so it must be current
		return "", nil, err
	}
	if revision, err = from.Revision(ctx); err != nil {
		return "", nil, err
	}
	complete := true
	inSource := map[string]bool{} // namespace and config IDs; they cannot collide, as only the latter have slashes
	for _, kind := range []backup.Kind{backup.Namespaces, backup.Configs} {
		for o, err := range from.Contents(ctx, kind) {
			if errors.As(err, new(*backup.OmittedError)) {
				skipped, complete = append(skipped, err), false
				continue
			}
			if err != nil {
				return "", skipped, err
			}
			inSource[o.ID()] = true
			_, err = s.Put(ctx, o, PutOptions{Overwrite: true})
			if k := naming.KindOf(err); err != nil && k != naming.KindInvalid && k != naming.KindRejected {
				return "", skipped, fmt.Errorf("copy %s: %w", o.ID(), err)
			}
			if err != nil {
				skipped = append(skipped, fmt.Errorf("%s: %w", o.ID(), err))
			}
		}
	}
	// A listing that changed while it was read may be incomplete.
	if now, err := from.Revision(ctx); err != nil || now != revision {
		return "", skipped, errors.Join(err, errors.New("the source's configs changed while they were being read"))
	}
	if !complete { // an omitted object may exist locally, so remove nothing
		return revision, skipped, nil
	}
	for _, name := range s.Configs.Names() {
		if !inSource[backup.ConfigID(name)] {
			if err := s.Configs.Remove(ctx, name, configs.Author{}); err != nil {
				return "", skipped, fmt.Errorf("remove %s: %w", backup.ConfigID(name), err)
			}
		}
	}
	for _, ns := range s.Settings.Namespaces() {
		if !inSource[ns.ID] {
			if err := s.Settings.RemoveNamespace(ctx, ns.ID); err != nil {
				return "", skipped, fmt.Errorf("remove namespace %s: %w", ns.ID, err)
			}
		}
	}
	return revision, skipped, nil
}
