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

// Object is one item of a server's persistent data. Exactly one field is set.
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

// OmittedError reports data that a server has but does not expose. Iteration continues after it.
type OmittedError struct {
	What     string
	Unlikely bool // such data rarely exists, so the copy counts as complete
}

func (e *OmittedError) Error() string { return e.What }

// Pages iterates over a paginated listing. It calls page with the last ID seen until it gets an
// empty page.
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

// Kind is a type of object.
type Kind string

// The object kinds.
const (
	Namespaces  Kind = "namespaces"
	Users       Kind = "users"
	Permissions Kind = "permissions"
	Switches    Kind = "switches"
	Configs     Kind = "configurations"
	AllLimits   Kind = "limits"
	Services    Kind = "services"
	Histories   Kind = "history"
)

// Kinds lists all kinds except the history, in restore order: a permission needs a user with its
// role, and limits would reject configs that predate them.
var Kinds = []Kind{Namespaces, Users, Permissions, Switches, Configs, AllLimits, Services}

// BackupKinds are the kinds in a backup.
var BackupKinds = slices.Concat(Kinds, []Kind{Histories})

// Kind returns the object's kind, or "" if this release does not know it.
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
		return Configs
	case o.Limits != nil:
		return AllLimits
	case o.Service != nil:
		return Services
	case o.History != nil:
		return Histories
	}
	return ""
}

// ID identifies the object within its kind. It is also shown to users.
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
	case Configs:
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

// Namespace is the backup form of [naming.Namespace].
type Namespace struct {
	ID          string `json:"id"`
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
}

// User is a user account with its roles.
type User struct {
	Name  string   `json:"username"`
	Hash  string   `json:"password"` // bcrypt
	Roles []string `json:"roles,omitempty"`
	// Binding lets an import from Nactor keep the user's tokens. A backup lacks it, because tokens may
	// be revoked before the restore.
	Binding auth.Binding `json:"binding,omitzero"`
}

// UsersOf returns the users in t.
func UsersOf(t auth.Tables) []*User {
	roles := map[string][]string{}
	for _, r := range t.Roles {
		roles[r.User] = append(roles[r.User], r.Name)
	}
	var out []*User
	for _, u := range t.Users {
		slices.Sort(roles[u.Name])
		out = append(out, &User{Name: u.Name, Hash: u.Hash, Roles: roles[u.Name]})
	}
	return out
}

// Config is a config or one of its gray releases (beta or tag).
type Config struct {
	Namespace   string   `json:"namespace,omitempty"` // empty for the public namespace
	Group       string   `json:"group"`
	DataID      string   `json:"dataId"`
	GrayRelease string   `json:"release,omitempty"` // "beta" or "tag/<tag>"; empty for the config itself
	BetaIPs     []string `json:"betaIps,omitempty"`
	Type        string   `json:"type,omitempty"`
	AppName     string   `json:"appName,omitempty"`
	Tags        []string `json:"tags,omitempty"` // search tags, unrelated to gray releases
	Desc        string   `json:"desc,omitempty"`
	Use         string   `json:"use,omitempty"`
	Effect      string   `json:"effect,omitempty"`
	Schema      string   `json:"schema,omitempty"`
	Content     string   `json:"content"`
	// EncryptedDataKey is the key that clients need to decrypt the content.
	EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
	// Outdated says whether a gray release began before the config's latest write. It is nil if
	// the source does not tell.
	Outdated *bool `json:"outdated,omitempty"`
}

// ConfigOf converts a config to its backup form.
func ConfigOf(c *configs.Config) *Config {
	return &Config{
		Namespace:        c.Namespace,
		Group:            c.Group,
		DataID:           c.DataID,
		GrayRelease:      string(c.Variant),
		BetaIPs:          c.IPs,
		Type:             c.Type,
		AppName:          c.AppName,
		Tags:             c.Tags,
		Desc:             c.Desc,
		Use:              c.Use,
		Effect:           c.Effect,
		Schema:           c.Schema,
		Content:          c.Content,
		EncryptedDataKey: c.EncryptedDataKey,
	}
}

// Name returns the config's key and variant.
func (c *Config) Name() configs.Name {
	return configs.Name{Key: configs.NewKey(c.Namespace, c.Group, c.DataID), Variant: configs.Variant(c.GrayRelease)}
}

// Publish returns the request that publishes the config.
func (c *Config) Publish() *configs.Publish {
	kind := configs.TypeOf(c.Type)
	return &configs.Publish{
		Name:             c.Name(),
		Content:          c.Content,
		EncryptedDataKey: c.EncryptedDataKey,
		IPs:              c.BetaIPs,
		Type:             &kind,
		AppName:          &c.AppName,
		Desc:             &c.Desc,
		Use:              &c.Use,
		Effect:           &c.Effect,
		Schema:           &c.Schema,
		Tags:             &c.Tags,
	}
}

// ConfigID returns the [Object.ID] of a config. No part of the key can contain a slash.
func ConfigID(n configs.Name) string {
	id := n.Key.String()
	if n.Variant != configs.Main {
		id += "/" + string(n.Variant)
	}
	return id
}

// Limits are the config capacity limits for a group in the public namespace, for another namespace,
// or, if both are empty, for the whole server.
type Limits struct {
	Group     string `json:"group,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	configs.Capacity
}

// Scope returns the scope that the limits apply to.
func (l *Limits) Scope() configs.Scope { return configs.Scope{Group: l.Group, Namespace: l.Namespace} }

// LimitsID returns the [Object.ID] of the limits for a scope.
func LimitsID(s configs.Scope) string {
	switch {
	case s.Namespace != "":
		return "of namespace " + s.Namespace
	case s.Group != "":
		return "of group " + s.Group
	}
	return "of the server"
}

// Service is the persistent state of a service.
type Service struct {
	Namespace        string            `json:"namespace"`
	Group            string            `json:"group"`
	Name             string            `json:"name"`
	ProtectThreshold float64           `json:"protectThreshold,omitempty"`
	Metadata         map[string]string `json:"metadata,omitempty"`
	Selector         string            `json:"selector,omitempty"` // label selector expression
	Clusters         []Cluster         `json:"clusters,omitempty"` // only those that differ from Nacos's defaults
	Instances        []Instance        `json:"instances,omitempty"`
	Ephemeral        int               `json:"ephemeralInstances,omitempty"` // only a count: clients register these
	// Overrides are operators' overrides of ephemeral instances, such as disabling one. Their
	// Healthy field is ignored.
	Overrides []Instance `json:"ephemeralOverrides,omitempty"`
}

// Cluster is a cluster of a service, with its health check settings.
type Cluster struct {
	Name            string            `json:"name"`
	CheckPort       int               `json:"checkPort"`
	UseInstancePort bool              `json:"useInstancePort4Check"`
	Checker         Checker           `json:"healthChecker"`
	Metadata        map[string]string `json:"metadata,omitempty"`
}

// Checker is [naming.HealthChecker] with Nacos's JSON names.
type Checker struct {
	Type string `json:"type"`

	Path                 string `json:"path,omitempty"`
	Headers              string `json:"headers,omitempty"`
	ExpectedResponseCode int    `json:"expectedResponseCode,omitempty"`

	User     string `json:"user,omitempty"`
	Password string `json:"pwd,omitempty"`
	Command  string `json:"cmd,omitempty"`
}

// Instance is a persistent instance, or an override.
type Instance struct {
	ID       string            `json:"instanceId,omitempty"` // the client's own
	IP       string            `json:"ip"`
	Port     int               `json:"port"`
	Cluster  string            `json:"clusterName"`
	Weight   float64           `json:"weight"`
	Enabled  bool              `json:"enabled"`
	Healthy  bool              `json:"healthy"`
	Metadata map[string]string `json:"metadata,omitempty"`

	// Of an override: the fields that the registration decides.
	InheritsWeight  bool `json:"inheritsWeight,omitempty"`
	InheritsEnabled bool `json:"inheritsEnabled,omitempty"`
	// Of an override: see [naming.Guesses.Flat].
	Guesses []string `json:"guesses,omitempty"`
	// Of an override: see [naming.Override.KeptUntil] and [naming.Override.WholeHost].
	KeptUntil int64 `json:"keptUntil,omitempty"`
	WholeHost bool  `json:"wholeHost,omitempty"`

	// Of a persistent instance with an override: the two parts that make up the values above.
	Registered *Instance `json:"registered,omitempty"`
	Override   *Instance `json:"override,omitempty"`
}

func instanceOf(in *naming.Instance) Instance {
	return Instance{
		ID: in.ID, IP: in.IP, Port: in.Port, Cluster: in.Cluster,
		Weight: in.Weight, Enabled: in.Enabled, Healthy: in.Healthy, Metadata: metadataMap(in.Metadata),
	}
}

func overrideOf(a naming.Addr, o *naming.Override) Instance {
	return Instance{
		IP: a.IP, Port: a.Port, Cluster: a.Cluster,
		Weight: o.Weight, Enabled: o.Enabled, Metadata: metadataMap(o.Metadata),
		InheritsWeight: o.InheritsWeight, InheritsEnabled: o.InheritsEnabled, Guesses: o.Guesses.Flat(),
		KeptUntil: o.KeptUntil, WholeHost: o.WholeHost,
	}
}

// AsOverride converts i to a [naming.Override].
func (i Instance) AsOverride() naming.Override {
	return naming.Override{
		Weight: i.Weight, Enabled: i.Enabled, Metadata: naming.MetadataOf(i.Metadata),
		InheritsWeight: i.InheritsWeight, InheritsEnabled: i.InheritsEnabled, Guesses: naming.GuessesOf(i.Guesses),
		KeptUntil: i.KeptUntil, WholeHost: i.WholeHost,
	}
}

// ServiceOf converts a service to its backup form. Ephemeral instances and those mirrored by a
// bridge are only counted.
func ServiceOf(key naming.Key, meta naming.ServiceMeta, instances []*naming.Instance) *Service {
	s := &Service{
		Namespace:        key.Namespace,
		Group:            key.Group,
		Name:             key.Name,
		ProtectThreshold: meta.ProtectThreshold,
		Metadata:         metadataMap(meta.Metadata),
	}
	if meta.Selector.Type == "label" {
		s.Selector = meta.Selector.Expression
	}
	for _, c := range meta.Clusters {
		if !IsDefault(c) {
			s.Clusters = append(s.Clusters, Cluster{c.Name, c.CheckPort, c.UseInstancePort, Checker(c.Checker), metadataMap(c.Metadata)})
		}
	}
	for _, in := range instances {
		if _, mirrored := in.Metadata.Get(naming.MetaBridge); in.Ephemeral || mirrored {
			s.Ephemeral++
			continue
		}
		s.Instances = append(s.Instances, instanceOf(in))
	}
	slices.SortFunc(s.Instances, Instance.compare)
	return s
}

// AddOverrides adds the overrides of instances.
func (s *Service) AddOverrides(instances []*naming.Instance, overrides map[naming.Addr]*naming.Override) {
	for _, in := range instances {
		o := overrides[in.Addr()]
		if o == nil {
			continue
		}
		override := overrideOf(in.Addr(), o)
		if in.Ephemeral {
			s.Overrides = append(s.Overrides, override)
		} else if i, found := slices.BinarySearchFunc(s.Instances, override, Instance.compare); found {
			s.Instances[i].Registered = new(instanceOf(in.Record(s.Key()).Instance))
			s.Instances[i].Override = &override
		}
	}
	slices.SortFunc(s.Overrides, Instance.compare)
}

// AddAbsentOverrides adds the overrides for addresses that have no instance in instances.
func (s *Service) AddAbsentOverrides(instances []*naming.Instance, overrides map[naming.Addr]*naming.Override) {
	absent := maps.Clone(overrides)
	for _, in := range instances {
		delete(absent, in.Addr())
	}
	var list []*naming.Instance
	for a := range absent {
		list = append(list, &naming.Instance{IP: a.IP, Port: a.Port, Cluster: a.Cluster, Ephemeral: true})
	}
	s.AddOverrides(list, absent)
}

func (i Instance) compare(o Instance) int {
	return cmp.Or(cmp.Compare(i.Cluster, o.Cluster), cmp.Compare(i.IP, o.IP), cmp.Compare(i.Port, o.Port))
}

func metadataMap(m naming.Metadata) map[string]string {
	if m.Empty() {
		return nil
	}
	return m.Map()
}

// IsDefault reports whether a cluster has the default settings.
func IsDefault(c naming.ClusterMeta) bool {
	d := wire.ClusterOf(naming.ServiceMeta{}, c.Name)
	return c.CheckPort == d.CheckPort && c.UseInstancePort == d.UseInstancePort && c.Checker == d.Checker && c.Metadata.Empty()
}

// Key returns the service's key.
func (s *Service) Key() naming.Key {
	return naming.Key{Namespace: s.Namespace, Group: s.Group, Name: s.Name}
}

// Meta returns the service's settings.
func (s *Service) Meta() naming.ServiceMeta {
	m := naming.ServiceMeta{
		ProtectThreshold: s.ProtectThreshold,
		Metadata:         naming.MetadataOf(s.Metadata),
		Selector:         naming.Selector{Type: "none"},
	}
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

// Configured reports whether the service has any non-default settings.
func (s *Service) Configured() bool {
	return s.ProtectThreshold != 0 || len(s.Metadata) > 0 || s.Selector != "" || len(s.Clusters) > 0
}

// Persistent reports whether the service has anything worth backing up. A service without any
// instances counts, because an operator must have created it.
func (s *Service) Persistent() bool {
	return s.Configured() || len(s.Instances) > 0 || len(s.Overrides) > 0 || s.Ephemeral == 0
}

// Instance converts i to a [naming.Instance] for registration.
func (i Instance) Instance() *naming.Instance {
	return &naming.Instance{
		ID:       i.ID,
		IP:       i.IP,
		Port:     i.Port,
		Cluster:  i.Cluster,
		Weight:   i.Weight,
		Enabled:  i.Enabled,
		Healthy:  i.Healthy,
		Metadata: naming.MetadataOf(i.Metadata),
	}
}
