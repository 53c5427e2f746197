package query

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// A node has the data models of its own layout, for all services, whichever node owns them. The
// serving one is its replica. The other is derived from that, except for the services that an
// operator has repaired, which only their owners know.

var _ naming.DataModelReader = (*Querier)(nil)

// ViewIn implements [naming.DataModelReader].
func (a *Querier) ViewIn(ctx context.Context, key naming.Key, x naming.DataModel) (*naming.View, error) {
	switch layout := a.cfg.Services.Layout(); {
	case x == layout.Serving():
		return a.cfg.Views.View(key), nil
	case !layout.Has(x):
		return nil, nil
	}
	r, err := a.cfg.Registry.Do(ctx, key, naming.Inspect{DataModel: x})
	return r.View, err
}

// ServicesIn implements [naming.DataModelReader].
func (a *Querier) ServicesIn(ctx context.Context, namespace string, x naming.DataModel) ([]naming.Key, error) {
	layout := a.cfg.Services.Layout()
	if !layout.Has(x) {
		return nil, nil
	}
	all := slices.Collect(a.cfg.Views.Services(namespace))
	if x == layout.Serving() {
		return all, nil
	}
	repaired, failed := a.Repaired(ctx)
	if len(failed) > 0 {
		return nil, errdefs.Unavailable("node %s did not report its services in %v; try again", strings.Join(failed, ", "), x)
	}
	all = slices.DeleteFunc(all, func(k naming.Key) bool {
		_, ok := repaired[k]
		return ok
	})
	for k, v := range repaired {
		if v != nil && (namespace == "" || namespace == k.Namespace) {
			all = append(all, k)
		}
	}
	slices.SortFunc(all, naming.Key.Compare)
	return all, nil
}

// Repaired returns the repaired services of all nodes (see [service.Host.Repaired]), and the nodes
// that did not respond in time.
func (a *Querier) Repaired(ctx context.Context) (repaired map[naming.Key]*naming.View, failed []string) {
	layout := a.cfg.Services.Layout()
	if !layout.DoubleWrite {
		return nil, nil
	}
	x := layout.Serving().Other()
	repaired = a.cfg.Services.Repaired()
	failed = All(ctx, a, "", func(id uint64) proto.Message {
		return &actorpb.StructureQuery{Id: id, Structure: uint32(x)}
	}, func(_ string, m *actorpb.StructureAnswer) {
		for _, k := range m.Missing {
			repaired[k.Naming()] = nil
		}
		for _, v := range m.Repaired {
			repaired[v.Key.Naming()] = v.Naming()
		}
	})
	return repaired, failed
}

// structure returns this node's repairs of a data model.
func (a *Querier) structure(_ context.Context, m *actorpb.StructureQuery) *actorpb.StructureAnswer {
	out := &actorpb.StructureAnswer{}
	if naming.DataModel(m.Structure) == a.cfg.Services.Layout().Serving() { // the sender is still in the other mode
		return out
	}
	for key, v := range a.cfg.Services.Repaired() {
		if v == nil {
			out.Missing = append(out.Missing, actorpb.FromKey(key))
		} else {
			out.Repaired = append(out.Repaired, actorpb.FromView(v))
		}
	}
	return out
}
