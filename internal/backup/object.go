package backup

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Object is one thing that a server keeps. Exactly one field is set.
type Object struct {
	Namespace  *Namespace       `json:"namespace,omitempty"`
	User       *User            `json:"user,omitempty"`
	Permission *auth.Permission `json:"permission,omitempty"`
	Switch     *Switch          `json:"switch,omitempty"`
	Config     *Config          `json:"configuration,omitempty"`
	Limits     *Limits          `json:"limits,omitempty"`
	Service    *Service         `json:"service,omitempty"`
	History    *History         `json:"history,omitempty"`
}

// Untold is the error for something that a server keeps and does not tell. Reading goes on after it.
type Untold struct{ What string }

func (e *Untold) Error() string { return e.What }

// Pages yields all objects of which page returns those that come after an id, until there are none.
func Pages(page func(after string) ([]*Object, error)) iter.Seq2[*Object, error] {
	return func(yield func(*Object, error) bool) {
		for after := ""; ; {
			list, err := page(after)
			if err != nil {
				yield(nil, err)
				return
			}
			if len(list) == 0 {
				return
			}
			for _, o := range list {
				if !yield(o, nil) {
					return
				}
			}
			after = list[len(list)-1].ID()
		}
	}
}

// Kind is a sort of objects.
type Kind string

// The kinds.
const (
	Namespaces     Kind = "namespaces"
	Users          Kind = "users"
	Permissions    Kind = "permissions"
	Switches       Kind = "switches"
	Configurations Kind = "configurations"
	AllLimits      Kind = "limits"
	Services       Kind = "services"
	Histories      Kind = "history"
)

// Kinds are all kinds but the history, in the order in which a server has to be given them: a permission needs a
// user who has the role, and limits would keep out configurations that were there before them.
var Kinds = []Kind{Namespaces, Users, Permissions, Switches, Configurations, AllLimits, Services}

// BackupKinds are the kinds in a backup.
var BackupKinds = slices.Concat(Kinds, []Kind{Histories})

// Kind returns what sort of object it is; "": none that this version knows.
func (o *Object) Kind() Kind {
	switch {
	case o.Namespace != nil:
		return Namespaces
	case o.User != nil:
		return Users
	case o.Permission != nil:
		return Permissions
	case o.Switch != nil:
		return Switches
	case o.Config != nil:
		return Configurations
	case o.Limits != nil:
		return AllLimits
	case o.Service != nil:
		return Services
	case o.History != nil:
		return Histories
	}
	return ""
}

// ID tells the object from all others of its kind, and is how people are told of it.
func (o *Object) ID() string {
	switch o.Kind() {
	case Namespaces:
		return o.Namespace.ID
	case Users:
		return o.User.Name
	case Permissions:
		return o.Permission.Role + " " + o.Permission.Action + " " + o.Permission.Resource
	case Switches:
		return o.Switch.Entry
	case Configurations:
		return ConfigID(o.Config.Name())
	case AllLimits:
		return LimitsID(o.Limits.Scope())
	case Services:
		return o.Service.Key().String()
	case Histories:
		return o.History.id()
	}
	return ""
}

// Namespace is [naming.Namespace].
type Namespace struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
}

// User is somebody who can sign in, with all roles.
type User struct {
	Name  string   `json:"username"`
	Hash  string   `json:"password"` // bcrypt
	Roles []string `json:"roles,omitempty"`
}

// UsersOf returns the users of tables.
func UsersOf(t auth.Tables) []*User {
	roles := map[string][]string{}
	for _, r := range t.Roles {
		roles[r.User] = append(roles[r.User], r.Name)
	}
	var out []*User
	for _, u := range t.Users {
		slices.Sort(roles[u.Name])
		out = append(out, &User{u.Name, u.Hash, roles[u.Name]})
	}
	return out
}

// Config is one published text: a configuration, its beta release, or its release for a tag.
type Config struct {
	Namespace string   `json:"namespace,omitempty"` // "" is the public one
	Group     string   `json:"group"`
	DataID    string   `json:"dataId"`
	Release   string   `json:"release,omitempty"` // "beta", or "tag/" and the tag
	BetaIPs   []string `json:"betaIps,omitempty"`
	Type      string   `json:"type,omitempty"`
	AppName   string   `json:"appName,omitempty"`
	Tags      []string `json:"tags,omitempty"` // to search by
	Desc      string   `json:"desc,omitempty"`
	Use       string   `json:"use,omitempty"`
	Effect    string   `json:"effect,omitempty"`
	Schema    string   `json:"schema,omitempty"`
	Content   string   `json:"content"`
	// EncryptedDataKey is what the clients need that have encrypted the text.
	EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
}

// ConfigOf returns what is published as an object.
func ConfigOf(c *configs.Config) *Config {
	return &Config{
		Namespace: c.Namespace, Group: c.Group, DataID: c.DataID, Release: string(c.Variant), BetaIPs: c.IPs, Type: c.Type, AppName: c.AppName,
		Tags: c.Tags, Desc: c.Desc, Use: c.Use, Effect: c.Effect, Schema: c.Schema, Content: c.Content, EncryptedDataKey: c.EncryptedDataKey,
	}
}

// Name returns what it is published as.
func (c *Config) Name() configs.Name {
	return configs.Name{Key: configs.NewKey(c.Namespace, c.Group, c.DataID), Variant: configs.Variant(c.Release)}
}

// Publish returns the request that publishes it.
func (c *Config) Publish() *configs.Publish {
	kind := configs.TypeOf(c.Type)
	return &configs.Publish{
		Name: c.Name(), Content: c.Content, EncryptedDataKey: c.EncryptedDataKey, IPs: c.BetaIPs, Type: &kind, AppName: &c.AppName, Desc: &c.Desc, Use: &c.Use, Effect: &c.Effect,
		Schema: &c.Schema, Tags: &c.Tags,
	}
}

// ConfigID is [Object.ID] of a configuration. None of the parts can have a slash.
func ConfigID(n configs.Name) string {
	id := n.Key.String()
	if n.Variant != configs.Main {
		id += "/" + string(n.Variant)
	}
	return id
}

// Limits are what an operator lets a group of the public namespace, another namespace, or with neither the
// whole server hold of configurations.
type Limits struct {
	Group     string `json:"group,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	configs.Capacity
}

// Scope returns what the limits are for.
func (l *Limits) Scope() configs.Scope { return configs.Scope{Group: l.Group, Namespace: l.Namespace} }

// LimitsID is [Object.ID] of limits.
func LimitsID(s configs.Scope) string {
	switch {
	case s.Namespace != "":
		return "of namespace " + s.Namespace
	case s.Group != "":
		return "of group " + s.Group
	}
	return "of the server"
}

// Service is a service with all that outlives its clients.
type Service struct {
	Namespace        string            `json:"namespace"`
	Group            string            `json:"group"`
	Name             string            `json:"name"`
	ProtectThreshold float64           `json:"protectThreshold,omitempty"`
	Metadata         map[string]string `json:"metadata,omitempty"`
	Selector         string            `json:"selector,omitempty"` // the expression of a selector by labels
	Clusters         []Cluster         `json:"clusters,omitempty"` // those that differ from Nacos's defaults
	Instances        []Instance        `json:"instances,omitempty"`
	Ephemeral        int               `json:"ephemeralInstances,omitempty"` // how many there were besides: their clients register them
	// Overrides are what operators have said about ephemeral instances, such as that one takes no traffic.
	// Healthy does not count.
	Overrides []Instance `json:"ephemeralOverrides,omitempty"`
}

// Cluster is a part of a service with the health checks that it has.
type Cluster struct {
	Name            string            `json:"name"`
	CheckPort       int               `json:"checkPort"`
	UseInstancePort bool              `json:"useInstancePort4Check"`
	Checker         Checker           `json:"healthChecker"`
	Metadata        map[string]string `json:"metadata,omitempty"`
}

// Checker is [naming.HealthChecker], with the names that Nacos has.
type Checker struct {
	Type string `json:"type"`

	Path                 string `json:"path,omitempty"`
	Headers              string `json:"headers,omitempty"`
	ExpectedResponseCode int    `json:"expectedResponseCode,omitempty"`

	User     string `json:"user,omitempty"`
	Password string `json:"pwd,omitempty"`
	Command  string `json:"cmd,omitempty"`
}

// Instance is a persistent instance.
type Instance struct {
	IP       string            `json:"ip"`
	Port     int               `json:"port"`
	Cluster  string            `json:"clusterName"`
	Weight   float64           `json:"weight"`
	Enabled  bool              `json:"enabled"`
	Healthy  bool              `json:"healthy"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

// ServiceOf returns a service as an object. Ephemeral instances are only counted, and so are those that a bridge keeps at this server.
func ServiceOf(key naming.Key, meta naming.ServiceMeta, instances []*naming.Instance) *Service {
	s := &Service{Namespace: key.Namespace, Group: key.Group, Name: key.Name, ProtectThreshold: meta.ProtectThreshold, Metadata: texts(meta.Metadata)}
	if meta.Selector.Type == "label" {
		s.Selector = meta.Selector.Expression
	}
	for _, c := range meta.Clusters {
		if !IsDefault(c) {
			s.Clusters = append(s.Clusters, Cluster{c.Name, c.CheckPort, c.UseInstancePort, Checker(c.Checker), texts(c.Metadata)})
		}
	}
	for _, in := range instances {
		if _, copied := in.Metadata.Get(naming.MetaBridge); in.Ephemeral || copied {
			s.Ephemeral++
			continue
		}
		s.Instances = append(s.Instances, Instance{in.IP, in.Port, in.Cluster, in.Weight, in.Enabled, in.Healthy, texts(in.Metadata)})
	}
	slices.SortFunc(s.Instances, Instance.compare)
	return s
}

// Override adds what operators have said about those of the instances that are ephemeral.
func (s *Service) Override(instances []*naming.Instance, by map[naming.Addr]*naming.Overlay) {
	for _, in := range instances {
		if o := by[in.Addr()]; o != nil && in.Ephemeral {
			s.Overrides = append(s.Overrides, Instance{IP: in.IP, Port: in.Port, Cluster: in.Cluster, Weight: o.Weight, Enabled: o.Enabled, Metadata: texts(o.Metadata)})
		}
	}
	slices.SortFunc(s.Overrides, Instance.compare)
}

// OverrideAbsent adds the overrides of addresses at which none of the instances is.
func (s *Service) OverrideAbsent(instances []*naming.Instance, by map[naming.Addr]*naming.Overlay) {
	absent := maps.Clone(by)
	for _, in := range instances {
		delete(absent, in.Addr())
	}
	var list []*naming.Instance
	for a := range absent {
		list = append(list, &naming.Instance{IP: a.IP, Port: a.Port, Cluster: a.Cluster, Ephemeral: true})
	}
	s.Override(list, absent)
}

func (i Instance) compare(o Instance) int {
	return cmp.Or(cmp.Compare(i.Cluster, o.Cluster), cmp.Compare(i.IP, o.IP), cmp.Compare(i.Port, o.Port))
}

func texts(m naming.Metadata) map[string]string {
	if len(m) == 0 {
		return nil
	}
	return m.Map()
}

// IsDefault reports whether a cluster is what each one is that nobody has said anything about.
func IsDefault(c naming.ClusterMeta) bool {
	d := wire.ClusterOf(naming.ServiceMeta{}, c.Name)
	return c.CheckPort == d.CheckPort && c.UseInstancePort == d.UseInstancePort && c.Checker == d.Checker && len(c.Metadata) == 0
}

// Key names the service.
func (s *Service) Key() naming.Key {
	return naming.Key{Namespace: s.Namespace, Group: s.Group, Name: s.Name}
}

// Meta returns what an operator has said about the service.
func (s *Service) Meta() naming.ServiceMeta {
	m := naming.ServiceMeta{ProtectThreshold: s.ProtectThreshold, Metadata: naming.MetadataOf(s.Metadata), Selector: naming.Selector{Type: "none"}}
	if s.Selector != "" {
		m.Selector = naming.Selector{Type: "label", Expression: s.Selector}
	}
	for _, c := range s.Clusters {
		m.Clusters = append(m.Clusters, naming.ClusterMeta{Name: c.Name, CheckPort: c.CheckPort, UseInstancePort: c.UseInstancePort,
			Checker: naming.HealthChecker(c.Checker), Metadata: naming.MetadataOf(c.Metadata)})
	}
	slices.SortFunc(m.Clusters, func(a, b naming.ClusterMeta) int { return cmp.Compare(a.Name, b.Name) })
	return m
}

// Configured reports whether an operator has said anything about the service.
func (s *Service) Configured() bool {
	return s.ProtectThreshold != 0 || len(s.Metadata) > 0 || s.Selector != "" || len(s.Clusters) > 0
}

// Persistent reports whether there is anything to keep. A service without any instance is one
// that an operator has created.
func (s *Service) Persistent() bool {
	return s.Configured() || len(s.Instances) > 0 || len(s.Overrides) > 0 || s.Ephemeral == 0
}

// Instance returns the instance as it registers.
func (i Instance) Instance() *naming.Instance {
	return &naming.Instance{IP: i.IP, Port: i.Port, Cluster: i.Cluster, Weight: i.Weight, Enabled: i.Enabled, Healthy: i.Healthy, Metadata: naming.MetadataOf(i.Metadata)}
}
