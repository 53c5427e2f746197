package actorpb

import (
	"net/netip"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// FromSubscriptions returns the response to the query with the given id.
func FromSubscriptions(id uint64, list []naming.Subscription) *SubscribersAnswer {
	out := &SubscribersAnswer{Id: id, Subscriptions: make([]*Subscription, 0, len(list))}
	for _, s := range list {
		out.Subscriptions = append(out.Subscriptions, &Subscription{
			Key: FromKey(s.Key), Addr: s.Addr.String(), Agent: s.Agent, App: s.App, Clusters: s.Clusters, Connection: s.Connection,
		})
	}
	return out
}

// Naming returns the subscriptions. An invalid address becomes the zero address.
func (a *SubscribersAnswer) Naming() []naming.Subscription {
	out := make([]naming.Subscription, 0, len(a.GetSubscriptions()))
	for _, s := range a.GetSubscriptions() {
		addr, _ := netip.ParseAddrPort(s.GetAddr())
		out = append(out, naming.Subscription{Key: s.GetKey().Naming(), Subscriber: naming.Subscriber{
			Addr: addr, Agent: s.GetAgent(), App: s.GetApp(), Clusters: s.GetClusters(), Connection: s.GetConnection(),
		}})
	}
	return out
}

// FromKey converts a key to its message.
func FromKey(k naming.Key) *Key { return &Key{Namespace: k.Namespace, Group: k.Group, Name: k.Name} }

// Naming returns the key.
func (k *Key) Naming() naming.Key {
	return naming.Key{Namespace: k.GetNamespace(), Group: k.GetGroup(), Name: k.GetName()}
}

// FromAddr converts an address to its message.
func FromAddr(a naming.Addr) *Addr {
	return &Addr{Ip: a.IP, Port: uint32(a.Port), Cluster: a.Cluster}
}

// Naming returns the address.
func (a *Addr) Naming() naming.Addr {
	return naming.Addr{IP: a.GetIp(), Port: int(a.GetPort()), Cluster: a.GetCluster()}
}

// fromMetadata returns keys and values in turn.
func fromMetadata(m naming.Metadata) (list []string) {
	for key, value := range m.All() {
		list = append(list, key, value)
	}
	return list
}

// toMetadata is the inverse of [fromMetadata]. The result does not alias list.
func toMetadata(list []string) naming.Metadata {
	pairs := make([]naming.Pair, 0, usualPairs)
	for ; len(list) >= 2; list = list[2:] {
		pairs = append(pairs, naming.Pair{Key: list[0], Value: list[1]})
	}
	return naming.NewMetadata(pairs...)
}

// usualPairs is how many pairs of metadata fit into a buffer on the stack.
const usualPairs = 32

// FromInstance converts an instance, which may be nil, to its message.
func FromInstance(in *naming.Instance) *Instance {
	if in == nil {
		return nil
	}
	out := &Instance{
		Id: in.ID, Ip: in.IP, Port: uint32(in.Port), Cluster: in.Cluster, Weight: in.Weight, Enabled: in.Enabled, Healthy: in.Healthy,
		Ephemeral: in.Ephemeral, Metadata: fromMetadata(in.Metadata), Registered: FromInstance(in.Registered),
		Precedence: int32(in.Precedence), EditedOffline: in.EditedOffline,
	}
	if c := in.Client; c != nil {
		out.Client, out.ClientNode = c.ID, c.Node
	}
	return out
}

// Naming returns the instance, or nil if in is nil.
func (in *Instance) Naming() *naming.Instance {
	if in == nil {
		return nil
	}
	out := &naming.Instance{
		ID: in.Id, IP: in.Ip, Port: int(in.Port), Cluster: in.Cluster, Weight: in.Weight, Enabled: in.Enabled, Healthy: in.Healthy,
		Ephemeral: in.Ephemeral, Metadata: toMetadata(in.Metadata), Registered: in.Registered.Naming(),
		Precedence: naming.Precedence(in.Precedence), EditedOffline: in.EditedOffline,
	}
	if in.Client != "" {
		out.Client = &naming.Client{ID: in.Client, Node: in.ClientNode}
	}
	return out
}

func fromInstances(list []*naming.Instance) []*Instance {
	out := make([]*Instance, 0, len(list))
	for _, in := range list {
		out = append(out, FromInstance(in))
	}
	return out
}

func toInstances(list []*Instance) []*naming.Instance {
	out := make([]*naming.Instance, 0, len(list))
	for _, in := range list {
		out = append(out, in.Naming())
	}
	return out
}

func fromOverride(a naming.Addr, o *naming.Override) *Overlay {
	return &Overlay{
		Addr: FromAddr(a), Weight: o.Weight, Enabled: o.Enabled, Metadata: fromMetadata(o.Metadata),
		InheritsWeight: o.InheritsWeight, InheritsEnabled: o.InheritsEnabled, Guesses: o.Guesses.Flat(),
		KeptUntil: o.KeptUntil, WholeHost: o.WholeHost,
	}
}

func (o *Overlay) naming() *naming.Override {
	return &naming.Override{
		Weight: o.GetWeight(), Enabled: o.GetEnabled(), Metadata: toMetadata(o.GetMetadata()),
		InheritsWeight: o.GetInheritsWeight(), InheritsEnabled: o.GetInheritsEnabled(), Guesses: naming.GuessesOf(o.GetGuesses()),
		KeptUntil: o.GetKeptUntil(), WholeHost: o.GetWholeHost(),
	}
}

func fromOverrides(m map[naming.Addr]*naming.Override) []*Overlay {
	var out []*Overlay
	for a, o := range m {
		out = append(out, fromOverride(a, o))
	}
	return out
}

func toOverrides(list []*Overlay) map[naming.Addr]*naming.Override {
	if len(list) == 0 {
		return nil
	}
	out := make(map[naming.Addr]*naming.Override, len(list))
	for _, o := range list {
		out[o.Addr.Naming()] = o.naming()
	}
	return out
}

// FromMeta converts a service's metadata, which may be nil, to its message.
func FromMeta(m *naming.ServiceMeta) *Meta {
	if m == nil {
		return nil
	}
	out := &Meta{
		ProtectThreshold: m.ProtectThreshold, Metadata: fromMetadata(m.Metadata),
		SelectorType: m.Selector.Type, SelectorExpression: m.Selector.Expression,
	}
	for _, c := range m.Clusters {
		out.Clusters = append(out.Clusters, FromCluster(c))
	}
	return out
}

// Naming returns the metadata, or nil if m is nil.
func (m *Meta) Naming() *naming.ServiceMeta {
	if m == nil {
		return nil
	}
	out := &naming.ServiceMeta{
		ProtectThreshold: m.ProtectThreshold, Metadata: toMetadata(m.Metadata),
		Selector: naming.Selector{Type: m.SelectorType, Expression: m.SelectorExpression},
	}
	for _, c := range m.Clusters {
		out.Clusters = append(out.Clusters, c.Naming())
	}
	return out
}

// FromCluster converts the metadata of a service cluster to its message.
func FromCluster(c naming.ClusterMeta) *ClusterMeta {
	h := c.Checker
	return &ClusterMeta{
		Name: c.Name, CheckPort: int32(c.CheckPort), UseInstancePort: c.UseInstancePort, Metadata: fromMetadata(c.Metadata),
		Checker: &Checker{
			Type: h.Type, Path: h.Path, Headers: h.Headers, ExpectedCode: int32(h.ExpectedResponseCode),
			User: h.User, Password: h.Password, Command: h.Command,
		},
	}
}

// Naming returns the metadata of a service cluster.
func (c *ClusterMeta) Naming() naming.ClusterMeta {
	h := c.GetChecker()
	return naming.ClusterMeta{
		Name: c.GetName(), CheckPort: int(c.GetCheckPort()), UseInstancePort: c.GetUseInstancePort(), Metadata: toMetadata(c.GetMetadata()),
		Checker: naming.HealthChecker{
			Type: h.GetType(), Path: h.GetPath(), Headers: h.GetHeaders(), ExpectedResponseCode: int(h.GetExpectedCode()),
			User: h.GetUser(), Password: h.GetPassword(), Command: h.GetCommand(),
		},
	}
}

// FromView converts a view to its message.
func FromView(v *naming.View) *View {
	return &View{
		Key: FromKey(v.Key), Structure: uint32(v.DataModel), Meta: FromMeta(v.Meta), Instances: fromInstances(v.Instances),
		Overlays: fromOverrides(v.Overrides),
	}
}

// Naming returns the view.
func (v *View) Naming() *naming.View {
	overrides := toOverrides(v.GetOverlays())
	return &naming.View{
		Key: v.GetKey().Naming(), DataModel: naming.DataModel(v.GetStructure()), Meta: v.GetMeta().Naming(),
		Instances: toInstances(v.GetInstances()), Overrides: overrides, DrainedHosts: naming.DrainedHostsOf(overrides),
	}
}

func fromVersion(v naming.Version) *Version {
	if v == (naming.Version{}) {
		return nil
	}
	return &Version{Time: v.Time, Node: v.Node}
}

func (v *Version) naming() naming.Version {
	return naming.Version{Time: v.GetTime(), Node: v.GetNode()}
}

// FromCommand converts a command to its message. It returns false for a command that is never
// forwarded.
func FromCommand(id uint64, key naming.Key, cmd naming.Command, version naming.Version) (*Command, bool) {
	out := &Command{Id: id, Key: FromKey(key), Version: fromVersion(version)}
	switch c := cmd.(type) {
	case naming.Register:
		out.Command = &Command_Register{&Register{Instance: encodeInstance(c.Instance)}}
	case naming.Deregister:
		out.Command = &Command_Deregister{&Deregister{Addr: FromAddr(c.Addr), Ephemeral: c.Ephemeral, Client: c.Client}}
	case naming.Publish:
		p := &Publish{Publication: EncodeRegistrations([]naming.Registration{c.Publication.Registration()}, 0)[0], Closed: c.Closed}
		if c.Named != nil {
			p.Named = FromAddr(*c.Named)
		}
		out.Command = &Command_Publish{p}
	case naming.Beat:
		out.Command = &Command_Beat{&Beat{Addr: FromAddr(c.Addr), Instance: FromInstance(c.Instance)}}
	case naming.Update:
		out.Command = &Command_Update{&Update{Addr: FromAddr(c.Addr), Ephemeral: c.Ephemeral, Overlay: fromOverride(c.Addr, &c.Override)}}
	case naming.Patch:
		p := &Patch{Addr: FromAddr(c.Addr), Weight: c.Weight, Enabled: c.Enabled, Healthy: c.Healthy, HasMetadata: c.Metadata != nil}
		if c.Metadata != nil {
			p.Metadata = fromMetadata(*c.Metadata)
		}
		p.Guesses = c.Guesses.Flat()
		p.KeptUntil, p.WholeHost = c.KeptUntil, c.WholeHost
		out.Command = &Command_Patch{p}
	case naming.Reset:
		out.Command = &Command_ResetOverride{&ResetOverride{Addr: FromAddr(c.Addr), OfflineOnly: c.OfflineOnly}}
	case naming.EditMetadata:
		e := &EditMetadata{Remove: c.Remove, Metadata: fromMetadata(c.Metadata)}
		for _, a := range c.Targets {
			e.Targets = append(e.Targets, FromAddr(a))
		}
		out.Command = &Command_EditMetadata{e}
	case naming.CreateService:
		out.Command = &Command_CreateService{FromMeta(&c.Meta)}
	case naming.UpdateService:
		out.Command = &Command_UpdateService{FromMeta(&c.Meta)}
	case naming.RemoveService:
		out.Command = &Command_RemoveService{&Empty{}}
	case naming.UpdateCluster:
		out.Command = &Command_UpdateCluster{FromCluster(c.Cluster)}
	case naming.SetHealth:
		out.Command = &Command_SetHealth{&SetHealth{Addr: FromAddr(c.Addr), Healthy: c.Healthy, Probe: c.Probe}}
	case naming.InDataModel:
		inner, ok := FromCommand(0, naming.Key{}, c.Command, naming.Version{})
		if !ok {
			return nil, false
		}
		inner.Key = nil
		out.Command = &Command_In{&In{Structure: uint32(c.DataModel), Command: inner}}
	case naming.Inspect:
		out.Command = &Command_Show{&Show{Structure: uint32(c.DataModel)}}
	default:
		return nil, false
	}
	return out, true
}

// NamingVersion returns the version that the receiving node assigned to the command.
func (c *Command) NamingVersion() naming.Version { return c.GetVersion().naming() }

// Naming returns the command, or nil if this build does not know it.
func (c *Command) Naming() naming.Command {
	switch m := c.GetCommand().(type) {
	case *Command_In:
		if cmd := m.In.GetCommand().unwrapped(); cmd != nil {
			return naming.InDataModel{DataModel: naming.DataModel(m.In.GetStructure()), Command: cmd}
		}
		return nil
	case *Command_Show:
		return naming.Inspect{DataModel: naming.DataModel(m.Show.GetStructure())}
	}
	return c.unwrapped()
}

// unwrapped converts a command that is not wrapped in a choice of data model.
func (c *Command) unwrapped() naming.Command {
	switch m := c.GetCommand().(type) {
	case *Command_Register:
		b := m.Register.GetInstance()
		if in, err := decodeInstance(b); err == nil && len(b) > 0 {
			return naming.Register{Instance: &in}
		}
	case *Command_Deregister:
		return naming.Deregister{Addr: m.Deregister.GetAddr().Naming(), Ephemeral: m.Deregister.GetEphemeral(), Client: m.Deregister.GetClient()}
	case *Command_Publish:
		if r, err := decodeRegistration(m.Publish.GetPublication(), 0); err == nil && r.Publication != nil {
			p := naming.Publish{Publication: r.Publication, Closed: m.Publish.GetClosed()}
			if named := m.Publish.GetNamed(); named != nil {
				p.Named = new(named.Naming())
			}
			return p
		}
	case *Command_Beat:
		return naming.Beat{Addr: m.Beat.GetAddr().Naming(), Instance: m.Beat.GetInstance().Naming()}
	case *Command_Update:
		return naming.Update{Addr: m.Update.GetAddr().Naming(), Ephemeral: m.Update.GetEphemeral(), Override: *m.Update.GetOverlay().naming()}
	case *Command_Patch:
		p := naming.Patch{Addr: m.Patch.GetAddr().Naming(), Weight: m.Patch.Weight, Enabled: m.Patch.Enabled, Healthy: m.Patch.Healthy}
		p.Guesses = naming.GuessesOf(m.Patch.GetGuesses())
		p.KeptUntil, p.WholeHost = m.Patch.GetKeptUntil(), m.Patch.GetWholeHost()
		if m.Patch.GetHasMetadata() {
			md := toMetadata(m.Patch.GetMetadata())
			p.Metadata = &md
		}
		return p
	case *Command_ResetOverride:
		return naming.Reset{Addr: m.ResetOverride.GetAddr().Naming(), OfflineOnly: m.ResetOverride.GetOfflineOnly()}
	case *Command_EditMetadata:
		e := naming.EditMetadata{Remove: m.EditMetadata.GetRemove(), Metadata: toMetadata(m.EditMetadata.GetMetadata())}
		for _, a := range m.EditMetadata.GetTargets() {
			e.Targets = append(e.Targets, a.Naming())
		}
		return e
	case *Command_CreateService:
		return naming.CreateService{Meta: *m.CreateService.orEmpty()}
	case *Command_UpdateService:
		return naming.UpdateService{Meta: *m.UpdateService.orEmpty()}
	case *Command_RemoveService:
		return naming.RemoveService{}
	case *Command_UpdateCluster:
		return naming.UpdateCluster{Cluster: m.UpdateCluster.Naming()}
	case *Command_SetHealth:
		return naming.SetHealth{Addr: m.SetHealth.GetAddr().Naming(), Healthy: m.SetHealth.GetHealthy(), Probe: m.SetHealth.GetProbe()}
	}
	return nil
}

func (m *Meta) orEmpty() *naming.ServiceMeta {
	if m == nil {
		return &naming.ServiceMeta{}
	}
	return m.Naming()
}

// FromResult returns the reply to a command.
func FromResult(id uint64, r naming.Result, err error) *Reply {
	out := &Reply{Id: id, Known: r.Known, Interval: int64(r.Interval), Updated: fromInstances(r.Updated)}
	if r.View != nil {
		out.Shown = FromView(r.View)
	}
	if err != nil {
		out.Failed, out.Kind, out.Error = true, uint32(errdefs.KindOf(err)), err.Error()
	}
	return out
}

// Naming returns the command's result and error.
func (r *Reply) Naming() (naming.Result, error) {
	result := naming.Result{Known: r.GetKnown(), Interval: time.Duration(r.GetInterval())}
	if list := r.GetUpdated(); len(list) > 0 {
		result.Updated = toInstances(list)
	}
	if v := r.GetShown(); v != nil {
		result.View = v.Naming()
	}
	if r.GetFailed() {
		return result, &errdefs.Error{Kind: errdefs.Kind(r.GetKind()), Message: r.GetError()}
	}
	return result, nil
}
