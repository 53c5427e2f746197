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

// mismatches lists the services of a node that exist in only one data model.
type mismatches struct {
	kept           bool
	missing, extra []naming.Key
}

// locate reports where to read a data model: from the local replica if it is the serving one, or
// nowhere if double write is closed. If both are false, the owner of each service has it.
func (a *Asker) locate(x naming.Structure) (replica, nowhere bool) {
	return x == a.cfg.Views.Structure(), x == naming.V1 && !a.cfg.Services.Layout().Keeps(x)
}

func (a *Asker) mismatches(x naming.Structure) mismatches {
	out := mismatches{kept: a.cfg.Services.Layout().Keeps(x)}
	if out.kept {
		out.missing, out.extra = a.cfg.Services.Exceptions(x)
	}
	return out
}

// ViewIn implements [naming.DataModelReader].
func (a *Asker) ViewIn(ctx context.Context, key naming.Key, x naming.Structure) (*naming.View, error) {
	replica, nowhere := a.locate(x)
	switch {
	case replica:
		return a.cfg.Views.View(key), nil
	case nowhere:
		return nil, nil
	}
	r, err := a.cfg.Registry.Do(ctx, key, naming.Show{Structure: x})
	return r.Shown, err
}

// ServicesIn implements [naming.DataModelReader].
func (a *Asker) ServicesIn(ctx context.Context, namespace string, x naming.Structure) ([]naming.Key, error) {
	replica, nowhere := a.locate(x)
	if nowhere {
		return nil, nil
	}
	all := slices.Collect(a.cfg.Views.Services(namespace))
	if replica {
		return all, nil
	}
	found := map[string]mismatches{a.cfg.Self: a.mismatches(x)}
	failed := All(ctx, a, "", func(id uint64) proto.Message {
		return &actorpb.StructureQuery{Id: id, Structure: uint32(x)}
	}, func(node string, m *actorpb.StructureAnswer) {
		e := mismatches{kept: m.Kept}
		for _, k := range m.Missing {
			e.missing = append(e.missing, k.Naming())
		}
		for _, k := range m.Extra {
			e.extra = append(e.extra, k.Naming())
		}
		found[node] = e
	})
	if len(failed) > 0 {
		return nil, naming.Unavailable("node %s did not report its services in %v; try again", strings.Join(failed, ", "), x)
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
