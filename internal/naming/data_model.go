package naming

import "context"

// DataModel is one of the two ways in which Nacos represents a service.
type DataModel uint8

// The data models of Nacos 1.x and 2.0.
const (
	V1 DataModel = 1
	V2 DataModel = 2
)

func (s DataModel) String() string {
	if s == V1 {
		return "v1"
	}
	return "v2"
}

// Other returns V2 for V1 and V1 for V2.
func (s DataModel) Other() DataModel { return V1 + V2 - s }

// As converts a view to another data model. Both have the same instances, which the result shares
// with v, but V2 does not list all [Twins].
func (v *View) As(s DataModel) *View {
	if v == nil || v.DataModel == s {
		return v
	}
	out := &View{
		Key: v.Key, Revision: v.Revision, DataModel: s, Meta: v.Meta, Overrides: v.Overrides, Publications: v.Publications,
		Instances: v.Instances, DrainedHosts: v.DrainedHosts,
	}
	if v.SharesHost() {
		out.SetInstances(v.all)
	}
	return out
}

// InV1 returns a reader of the v1 data model, whichever is serving. What goes to Java 1.x nodes must
// include the twins that 2.0 hides.
func InV1(r Reader) Reader { return v1Reader{r} }

type v1Reader struct{ Reader }

func (r v1Reader) View(key Key) *View { return r.Reader.View(key).As(V1) }

// Layout says which data models a node maintains.
type Layout struct {
	Serves      DataModel // executes commands and serves reads; 0 means V2
	DoubleWrite bool      // the other data model is available too, and can be inspected
}

// Has reports whether a data model is available.
func (l Layout) Has(s DataModel) bool { return l.DoubleWrite || l.Serving() == s }

// Serving returns the data model that serves reads and writes.
func (l Layout) Serving() DataModel {
	if l.Serves == V1 {
		return V1
	}
	return V2
}

// InDataModel executes a command against a specific data model, so that an operator can repair it.
// For the serving model this is the same as the plain command. A change to the other model is
// neither persisted nor visible to clients, and lasts for some seconds or until the service
// changes. It fails with [errdefs.KindInvalid] if the data model is not available.
type InDataModel struct {
	DataModel DataModel
	Command   Command
}

// Inspect reads a service in a specific data model, without changing it. Result.View is nil if the
// model does not have the service.
type Inspect struct{ DataModel DataModel }

func (InDataModel) isCommand() {}
func (Inspect) isCommand()     {}

// DataModelReader reads a specific data model, whichever is serving. Its methods fail with
// [errdefs.KindUnavailable] if a remote node does not respond before ctx ends.
type DataModelReader interface {
	// ViewIn returns a service in a data model, or nil if the model does not have it or is not
	// available.
	ViewIn(ctx context.Context, key Key, s DataModel) (*View, error)
	// ServicesIn returns the sorted services that a data model has in a namespace, or in all
	// namespaces if it is "".
	ServicesIn(ctx context.Context, namespace string, s DataModel) ([]Key, error)
}
