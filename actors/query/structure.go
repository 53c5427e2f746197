package query

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/naming"
)

var _ naming.Structures = (*Asker)(nil)

// exceptions are the services of a node that are not in both structures.
type exceptions struct {
	kept           bool
	missing, extra []naming.Key
}

// here tells where this node finds a structure: in its replica, which has what serves, or
// nowhere, when double write is closed. Neither: with the owner of each service.
func (a *Asker) here(x naming.Structure) (replica, nowhere bool) {
	return x == a.cfg.Views.Structure(), x == naming.V1 && !a.cfg.Services.Layout().Keeps(x)
}

func (a *Asker) exceptions(x naming.Structure) exceptions {
	out := exceptions{kept: a.cfg.Services.Layout().Keeps(x)}
	if out.kept {
		out.missing, out.extra = a.cfg.Services.Exceptions(x)
	}
	return out
}

// ViewIn implements [naming.Structures].
func (a *Asker) ViewIn(ctx context.Context, key naming.Key, x naming.Structure) (*naming.View, error) {
	replica, nowhere := a.here(x)
	switch {
	case replica:
		return a.cfg.Views.View(key), nil
	case nowhere:
		return nil, nil
	}
	r, err := a.cfg.Registry.Do(ctx, key, naming.Show{Structure: x})
	return r.Shown, err
}

// ServicesIn implements [naming.Structures].
func (a *Asker) ServicesIn(ctx context.Context, namespace string, x naming.Structure) ([]naming.Key, error) {
	replica, nowhere := a.here(x)
	if nowhere {
		return nil, nil
	}
	all := slices.Collect(a.cfg.Views.Services(namespace))
	if replica {
		return all, nil
	}
	found := map[string]exceptions{a.cfg.Self: a.exceptions(x)}
	silent := All(ctx, a, "", func(id uint64) proto.Message {
		return &actorpb.StructureQuery{Id: id, Structure: uint32(x)}
	}, func(node string, m *actorpb.StructureAnswer) {
		e := exceptions{kept: m.Kept}
		for _, k := range m.Missing {
			e.missing = append(e.missing, k.Naming())
		}
		for _, k := range m.Extra {
			e.extra = append(e.extra, k.Naming())
		}
		found[node] = e
	})
	if len(silent) > 0 {
		return nil, naming.Unavailable("node %s does not say which services it has in %v; try again", strings.Join(silent, ", "), x)
	}
	missing := map[naming.Key]bool{}
	for _, e := range found {
		for _, k := range e.missing {
			missing[k] = true
		}
	}
	all = slices.DeleteFunc(all, func(k naming.Key) bool {
		e, known := found[a.cfg.Owner(k)]
		return missing[k] || known && !e.kept
	})
	for _, e := range found {
		for _, k := range e.extra {
			if namespace == "" || namespace == k.Namespace {
				all = append(all, k)
			}
		}
	}
	slices.SortFunc(all, naming.Key.Compare)
	return slices.Compact(all), nil
}
