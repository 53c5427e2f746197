package server

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Rules say what becomes of an object that is here already, with other content.
type Rules struct {
	Overwrite bool // it takes the content that is given; else it stays
	DryRun    bool // nothing is written
	// WithHistory means that the history follows, so that creating a config must not begin one.
	WithHistory bool
	By          configs.Author
}

// Put sees to it that an object is here. What an interrupted call has left undone, the next one
// does. It never removes anything. Errors: kinds [naming.KindInvalid] and [naming.KindRejected]
// when the object cannot be here; [naming.KindUnavailable] when it may be possible later.
func (s *Server) Put(ctx context.Context, o *backup.Object, rules Rules) (backup.Result, error) {
	p := put{Server: s, ctx: ctx, Rules: rules}
	var err error
	switch o.Kind() {
	case backup.Namespaces:
		err = p.namespace(naming.Namespace(*o.Namespace))
	case backup.Users:
		err = p.user(o.User)
	case backup.Permissions:
		err = p.permission(*o.Permission)
	case backup.Switches:
		err = p.toggle(o.Switch)
	case backup.Configurations:
		err = p.config(o.Config)
	case backup.AllLimits:
		err = p.limits(o.Limits)
	case backup.Services:
		err = p.service(o.Service)
	case backup.Histories:
		err = p.history(o.History)
	default:
		err = naming.Invalid("this is nothing that this version knows: the backup may be of a later one")
	}
	return p.result, err
}

// put is one call of [Server.Put].
type put struct {
	*Server
	ctx context.Context
	Rules
	result backup.Result
}

// write does something, unless this is a dry run. It reports what is being done.
func (p *put) write(done backup.Outcome, do func() error) error {
	if p.result.Outcome == "" {
		p.result.Outcome = done
	}
	if p.DryRun {
		return nil
	}
	return do()
}

// differs notes that something is here with other content, and reports whether to replace it.
func (p *put) differs(format string, args ...any) bool {
	if !p.Overwrite {
		p.result.Differs = append(p.result.Differs, fmt.Sprintf(format, args...))
	}
	return p.Overwrite
}

func (p *put) namespace(ns naming.Namespace) error {
	if err := ns.Check(); err != nil {
		return err
	}
	all := p.Settings.Namespaces()
	i := slices.IndexFunc(all, func(have naming.Namespace) bool { return have.ID == ns.ID })
	switch {
	case i < 0:
		return p.write(backup.Created, func() error {
			// false: somebody else was faster, and the next call tells whether it is the same
			_, err := p.Settings.CreateNamespace(p.ctx, ns)
			return err
		})
	case all[i] != ns && p.differs("its name or description is another one"):
		return p.write(backup.Updated, func() error { return p.Settings.UpdateNamespace(p.ctx, ns) })
	}
	return nil
}

func (p *put) user(u *backup.User) error {
	isAdmin := slices.Contains(u.Roles, auth.AdminRole)
	if !access.IsHash(u.Hash) {
		return naming.Invalid("its password is not a hash of bcrypt")
	}
	if u.Name == p.By.User {
		p.Overwrite = false // whoever does this goes on being signed in
	}
	accounts := p.Access.Accounts()
	have, found := accounts.User(u.Name)
	switch {
	case found && have.Hash == u.Hash: // the same, perhaps without the roles that follow
	case found && !p.differs("its password is another one, and its roles may be"):
		return nil
	case isAdmin && access.HasPassword(u.Hash, u.Name):
		return naming.Rejected("its password is its name, which everybody would try first: change it there, or create this administrator here with nactor user create %s --admin", u.Name)
	case found:
		err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, auth.SetPassword{User: p.Access.WithHash(u.Name, u.Hash)}) })
		if err != nil {
			return err
		}
	default:
		err := p.write(backup.Created, func() error {
			return p.Access.Change(p.ctx, auth.CreateUser{User: p.Access.WithHash(u.Name, u.Hash), Admin: isAdmin})
		})
		if err != nil {
			return err
		}
	}
	if found && isAdmin && !accounts.Admin(u.Name) {
		if err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, auth.MakeAdmin{User: p.Access.WithHash(u.Name, u.Hash)}) }); err != nil {
			return err
		}
	}
	for _, name := range u.Roles {
		role := auth.Role{Name: name, User: u.Name}
		if name == auth.AdminRole || slices.Contains(p.Access.Accounts().Tables().Roles, role) {
			continue
		}
		if err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, auth.AddRole{Role: role}) }); err != nil {
			return err
		}
	}
	return nil
}

func (p *put) permission(want auth.Permission) error {
	if slices.Contains(p.Access.Accounts().Tables().Permissions, want) {
		return nil
	}
	return p.write(backup.Created, func() error { return p.Access.Change(p.ctx, auth.AddPermission{Permission: want}) })
}

// toggle sets a switch. One that nobody has set here yet takes the value.
func (p *put) toggle(want *backup.Switch) error {
	now := p.Settings.Switches()
	have, ok := backup.SwitchValue(now, want.Entry)
	if !ok {
		return naming.Invalid("there is no such switch here, or it is not one to be taken from elsewhere")
	}
	changed, err := now.Set(want.Entry, want.Value)
	if err != nil {
		return err
	}
	to, _ := backup.SwitchValue(changed, want.Entry)
	initial, _ := backup.SwitchValue(naming.DefaultSwitches(), want.Entry)
	if have == to || have != initial && !p.differs("it is %s here and %s there", have, want.Value) {
		return nil
	}
	return p.write(backup.Updated, func() error { return p.Settings.SetSwitch(p.ctx, want.Entry, want.Value, false) })
}

func (p *put) config(c *backup.Config) error {
	want := c.Publish()
	if err := want.Check(); err != nil {
		return err
	}
	if v := want.Variant; v != configs.Main && v != configs.Beta && v.Tag() == "" {
		return naming.Invalid("a release is beta, or tag/ and its tag")
	}
	want.By = p.By
	now, err := p.Configs.Read(want.Name)
	if err != nil {
		return err
	}
	if now == nil {
		if p.WithHistory { // an existing history ends with the deletion, and has to show the return
			_, entries, err := p.Configs.History(want.Key, 0, 1)
			if err != nil {
				return err
			}
			want.Restored = entries == 0
		}
		return p.write(backup.Created, func() error { return p.Configs.Publish(p.ctx, want) })
	}
	changes, err := want.Apply(now, 0)
	if err != nil || len(changes.Write) == 0 {
		return err
	}
	what := "its text is another one"
	if now.Content == want.Content {
		what = "its text is the same, its description, type, application or tags are not"
	}
	if !p.differs("%s", what) {
		return nil
	}
	return p.write(backup.Updated, func() error { return p.Configs.Publish(p.ctx, want) })
}

func (p *put) limits(want *backup.Limits) error {
	c := want.Capacity
	if want.Group != "" && want.Namespace != "" || min(c.Quota, c.MaxSize, c.MaxAggrCount, c.MaxAggrSize) < 0 {
		return naming.Invalid("limits are for a group or a namespace, and not negative")
	}
	have, _, err := p.Configs.Capacity(want.Scope())
	if err != nil || have == c || have != (configs.Capacity{}) && !p.differs("other limits are set here") {
		return err
	}
	return p.write(backup.Updated, func() error { return p.Configs.SetCapacity(p.ctx, want.Scope(), c) })
}

func (p *put) service(s *backup.Service) error {
	key, meta := s.Key(), s.Meta()
	if err := check(key, meta, slices.Concat(s.Instances, s.Overrides)); err != nil {
		return err
	}
	v := p.Reader.View(key)
	do := func(done backup.Outcome, cmd naming.Command) error {
		return p.write(done, func() error {
			_, err := p.Registry.Do(p.ctx, key, cmd)
			return err
		})
	}
	if s.Configured() || len(s.Instances) == 0 {
		if v == nil {
			if err := do(backup.Created, naming.CreateService{Meta: meta}); err != nil {
				return err
			}
		} else if err := p.settings(v, meta, do); err != nil {
			return err
		}
	}
	done := backup.Updated
	if v == nil {
		done = backup.Created
	}
	for _, in := range s.Instances {
		want := in.Instance()
		have, elsewhere := find(v, want)
		switch {
		case elsewhere:
			p.differs("instance %s:%d is in cluster %s here: Nacos 2.0 has an address in one cluster only", want.IP, want.Port, have.Cluster)
			continue
		case have == nil:
		case have.Weight == want.Weight && have.Enabled == want.Enabled && slices.Equal(have.Metadata, want.Metadata):
			continue
		case !p.differs("instance %s:%d has another weight, state or metadata", want.IP, want.Port):
			continue
		}
		if err := do(done, naming.Register{Instance: want}); err != nil {
			return fmt.Errorf("register instance %s:%d: %w", want.IP, want.Port, err)
		}
	}
	return p.overrides(v, s.Overrides, done, do)
}

// overrides says again what operators have said about ephemeral instances.
func (p *put) overrides(v *naming.View, list []backup.Instance, done backup.Outcome, do func(backup.Outcome, naming.Command) error) error {
	for _, o := range list {
		in := o.Instance()
		want, addr := &naming.Overlay{Weight: in.Weight, Enabled: in.Enabled, Metadata: in.Metadata}, in.Addr()
		if v != nil {
			have := v.Overlays[addr]
			if have.Same(want) || have != nil && !p.differs("an operator has said something else about ephemeral instance %s:%d", in.IP, in.Port) {
				continue
			}
		}
		err := do(done, naming.Update{Addr: addr, Ephemeral: true, Overlay: *want})
		if naming.KindOf(err) == naming.KindNotFound { // by the rules of 1.X
			p.result.Differs = append(p.result.Differs, fmt.Sprintf("ephemeral instance %s:%d is not registered: try again when it is", in.IP, in.Port))
			continue
		}
		if err != nil {
			return fmt.Errorf("what an operator has said about ephemeral instance %s:%d: %w", in.IP, in.Port, err)
		}
	}
	return nil
}

// settings gives a service that is here what an operator has said about it elsewhere.
func (p *put) settings(v *naming.View, want naming.ServiceMeta, do func(backup.Outcome, naming.Command) error) error {
	have := backup.ServiceOf(v.Key, naming.ServiceMeta{}, nil)
	if v.Meta != nil {
		have = backup.ServiceOf(v.Key, *v.Meta, nil)
	}
	now := have.Meta()
	plain := now.ProtectThreshold == 0 && len(now.Metadata) == 0 && now.Selector.Type == "none"
	clusters := now.Clusters
	now.Clusters, want.Clusters = nil, slices.Clone(want.Clusters)
	wanted := want.Clusters
	want.Clusters = nil
	if !reflect.DeepEqual(now, want) && (plain || p.differs("its threshold, metadata or selector is another one")) {
		if err := do(backup.Updated, naming.UpdateService{Meta: want}); err != nil {
			return err
		}
	}
	for _, c := range wanted {
		i := slices.IndexFunc(clusters, func(have naming.ClusterMeta) bool { return have.Name == c.Name })
		if i >= 0 && (reflect.DeepEqual(clusters[i], c) || !p.differs("cluster %s has other health checks or metadata", c.Name)) {
			continue
		}
		if err := do(backup.Updated, naming.UpdateCluster{Cluster: c}); err != nil {
			return err
		}
	}
	return nil
}

// find returns the persistent instance at an address. The structure of 2.0 has an address once:
// elsewhere reports that it is in another cluster.
func find(v *naming.View, want *naming.Instance) (have *naming.Instance, elsewhere bool) {
	if v == nil {
		return nil, false
	}
	for _, in := range v.Instances {
		switch {
		case in.Ephemeral || in.IP != want.IP || in.Port != want.Port:
		case in.Cluster == want.Cluster:
			return in, false
		case v.Structure != naming.V1:
			have, elsewhere = in, true
		}
	}
	return have, elsewhere
}

// check refuses what clients could not say either.
func check(key naming.Key, meta naming.ServiceMeta, instances []backup.Instance) error {
	same, err := naming.NewKey(key.Namespace, key.Group, key.Name)
	if err != nil {
		return err
	}
	if same != key {
		return naming.Invalid("%q is not the name of a service", key.String())
	}
	if !(meta.ProtectThreshold >= 0 && meta.ProtectThreshold <= 1) {
		return naming.Invalid("its protect threshold is not between 0 and 1")
	}
	metadata := []naming.Metadata{meta.Metadata}
	for _, c := range meta.Clusters {
		if err := (naming.Addr{Cluster: c.Name, Port: c.CheckPort}).Check(); err != nil {
			return fmt.Errorf("cluster %s: %w", c.Name, err)
		}
		metadata = append(metadata, c.Metadata)
	}
	for _, in := range instances {
		if err := (naming.Addr{IP: in.IP, Port: in.Port, Cluster: in.Cluster}).Check(); err != nil {
			return err
		}
		if err := naming.CheckWeight(in.Weight); err != nil {
			return err
		}
		metadata = append(metadata, naming.MetadataOf(in.Metadata))
	}
	for _, m := range metadata {
		if err := naming.CheckMetadata(m); err != nil {
			return err
		}
	}
	return nil
}
