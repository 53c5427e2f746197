package server

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// PutOptions control how [Server.Put] restores an object.
type PutOptions struct {
	Overwrite bool // replace an existing object that differs; by default it is kept
	DryRun    bool // write nothing
	// WithHistory means that the history will be restored too, so creating a config must not add a
	// history entry.
	WithHistory bool
	// Import means that the object comes from another running server, not from a backup.
	Import bool
	By     configs.Author
}

// Put restores an object. It is idempotent, so a retry completes an interrupted call, and it never
// removes anything. An error of kind [errdefs.KindInvalid] or [errdefs.KindRejected] is permanent;
// one of kind [errdefs.KindUnavailable] may be retried.
func (s *Server) Put(ctx context.Context, o *backup.Object, opts PutOptions) (backup.Result, error) {
	p := restorer{Server: s, ctx: context.WithValue(ctx, restoringKey{}, opts), PutOptions: opts}
	// All accounts at once: the first new row would end the others, including the caller's.
	if isAccount := o.Kind() == backup.Users || o.Kind() == backup.Permissions; isAccount && !opts.DryRun {
		if err := s.Configs.SaveVanishedAccounts(p.ctx); err != nil {
			return p.result, err
		}
	}
	var err error
	switch o.Kind() {
	case backup.Namespaces:
		err = p.namespace(naming.Namespace(*o.Namespace))
	case backup.Users:
		err = p.user(o.User)
	case backup.Permissions:
		err = p.permission(*o.Permission)
	case backup.Switches:
		err = p.setSwitch(o.Switch)
	case backup.Configs:
		err = p.config(o.Config)
	case backup.AllLimits:
		err = p.limits(o.Limits)
	case backup.Services:
		err = p.service(o.Service)
	case backup.Histories:
		err = p.history(o.History)
	default:
		err = errdefs.Invalid("unknown object kind: the backup may be from a newer release")
	}
	return p.result, err
}

type restoringKey struct{}

// Restoring reports whether a write with this context comes from [Server.Put], not from a client.
func Restoring(ctx context.Context) bool { return ctx.Value(restoringKey{}) != nil }

// Importing reports whether a write with this context comes from [Server.Put] for an import.
func Importing(ctx context.Context) bool {
	opts, _ := ctx.Value(restoringKey{}).(PutOptions)
	return opts.Import
}

// restorer holds the state of one call to [Server.Put].
type restorer struct {
	*Server
	ctx context.Context
	PutOptions
	result backup.Result
}

// write records the outcome and runs do, unless this is a dry run.
func (p *restorer) write(outcome backup.Outcome, do func() error) error {
	if p.result.Outcome == "" {
		p.result.Outcome = outcome
	}
	if p.DryRun {
		return nil
	}
	return do()
}

// conflict handles an existing object that differs. It returns true if the object should be
// overwritten, and otherwise records the conflict in the result.
func (p *restorer) conflict(format string, args ...any) bool {
	if !p.Overwrite {
		p.result.Differs = append(p.result.Differs, fmt.Sprintf(format, args...))
	}
	return p.Overwrite
}

func (p *restorer) namespace(ns naming.Namespace) error {
	if err := ns.Check(); err != nil {
		return err
	}
	all := p.Settings.Namespaces()
	i := slices.IndexFunc(all, func(have naming.Namespace) bool { return have.ID == ns.ID })
	switch {
	case i < 0:
		return p.write(backup.Created, func() error {
			// If a concurrent request created it first, the next call compares the two.
			_, err := p.Settings.CreateNamespace(p.ctx, ns)
			return err
		})
	case all[i] != ns && p.conflict("the name or description differs"):
		return p.write(backup.Updated, func() error { return p.Settings.UpdateNamespace(p.ctx, ns) })
	}
	return nil
}

func (p *restorer) user(u *backup.User) error {
	isAdmin := slices.Contains(u.Roles, auth.AdminRole)
	if !access.IsHash(u.Hash) {
		return errdefs.Invalid("the password is not a bcrypt hash")
	}
	accounts := p.Access.Accounts()
	have, found := accounts.User(u.Name)
	user := p.Access.NewUserWithHash(u.Name, u.Hash)
	var create, update auth.Change = auth.CreateUser{User: user, Admin: isAdmin, Restored: true}, auth.SetPassword{User: user}
	keepsTokens := p.Import && u.Binding.AccountID != ""
	if keepsTokens {
		create = auth.ImportUser{User: user, Admin: isAdmin, Binding: u.Binding}
		update = create
	}
	switch {
	case found && have.Hash == u.Hash: // the same user, but roles may be missing
		otherTokens := keepsTokens && accounts.Binding(u.Name).AccountID != u.Binding.AccountID && accounts.Accepts(u.Name, u.Binding)
		if otherTokens && u.Name != p.By.User && p.conflict("each server rejects the tokens that the other has issued") {
			if err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, update) }); err != nil {
				return err
			}
		}
	case p.Import && !p.Overwrite && isAdmin && accounts.Admin(u.Name):
		// An import needs an administrator on each server. Their salted hashes differ even if the
		// password is the same.
		p.result.Note = "this administrator keeps its password here; clients that log in as it need that one"
	case found && u.Name == p.By.User: // a new password could lock out the caller
		p.result.Note = "you are logged in as this user, so it keeps its password; to change that, run nactor user password"
	case found && !p.conflict("the password differs, and the roles may too"):
		return nil
	case isAdmin && access.MatchesHash(u.Hash, u.Name):
		return errdefs.Rejected("the password is the same as the user name: "+
			"change it on the source server, or create this administrator on the target with nactor user create %s --admin", u.Name)
	case found:
		if err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, update) }); err != nil {
			return err
		}
	default:
		if err := p.write(backup.Created, func() error { return p.Access.Change(p.ctx, create) }); err != nil {
			return err
		}
	}
	if found && isAdmin && !accounts.Admin(u.Name) {
		if err := p.write(backup.Updated, func() error { return p.Access.Change(p.ctx, auth.MakeAdmin{User: user}) }); err != nil {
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

func (p *restorer) permission(want auth.Permission) error {
	if slices.Contains(p.Access.Accounts().Tables().Permissions, want) {
		return nil
	}
	return p.write(backup.Created, func() error { return p.Access.Change(p.ctx, auth.AddPermission{Permission: want}) })
}

// setSwitch restores a switch. A local switch at its default value is not a conflict.
func (p *restorer) setSwitch(want *backup.Switch) error {
	current := p.Settings.Switches()
	have, ok := backup.SwitchValue(current, want.Entry)
	if !ok {
		return errdefs.Invalid("this switch is unknown or cannot be restored")
	}
	changed, err := current.Set(want.Entry, want.Value)
	if err != nil {
		return err
	}
	to, _ := backup.SwitchValue(changed, want.Entry)
	defaultValue, _ := backup.SwitchValue(naming.DefaultSwitches(), want.Entry)
	if have == to || have != defaultValue && !p.conflict("the value is %s on the target and %s in the source", have, want.Value) {
		return nil
	}
	return p.write(backup.Updated, func() error { return p.Settings.SetSwitch(p.ctx, want.Entry, want.Value, false) })
}

func (p *restorer) config(c *backup.Config) error {
	want := c.Publish()
	if err := want.Check(); err != nil {
		return err
	}
	if v := want.Variant; v != configs.Main && v != configs.Beta && v.Tag() == "" {
		return errdefs.Invalid("release must be beta or tag/TAG")
	}
	want.By = p.By
	current, err := p.Configs.Read(want.Name)
	if err != nil && !errors.Is(err, configs.ErrUnreadable) { // such a config has nothing to preserve
		return err
	}
	want.Created = p.grayStart(c, current)
	if current == nil {
		return p.createConfig(want)
	}
	changes, err := want.Apply(current, 0)
	if err != nil {
		return err
	}
	what := "the content differs"
	if current.Content == want.Content {
		what = "the content is the same, but the description, type, application or tags differ"
	}
	overwrites := len(changes.Write) > 0 && p.conflict("%s", what)
	switch {
	case overwrites:
		return p.write(backup.Updated, func() error { return p.Configs.Publish(p.ctx, want) })
	case p.Configs.HasVanished(want.Name): // it stays as it is served, but needs its row again
		served := backup.ConfigOf(current).Publish()
		served.By = p.By
		return p.createConfig(served)
	}
	return nil
}

func (p *restorer) createConfig(want *configs.Publish) error {
	if p.WithHistory { // an existing history ends with the deletion, so it must record the re-creation
		_, entries, err := p.Configs.FullHistory(want.Key, 0, 1)
		if err != nil {
			return err
		}
		want.Restored = entries == 0
	}
	return p.write(backup.Created, func() error { return p.Configs.Publish(p.ctx, want) })
}

func (p *restorer) limits(want *backup.Limits) error {
	c := want.Capacity
	if want.Group != "" && want.Namespace != "" || min(c.Quota, c.MaxSize, c.MaxAggrCount, c.MaxAggrSize) < 0 {
		return errdefs.Invalid("limits must not be negative or name both a group and a namespace")
	}
	have, _, err := p.Configs.Capacity(want.Scope())
	if err != nil || have == c || have != (configs.Capacity{}) && !p.conflict("the limits differ") {
		return err
	}
	return p.write(backup.Updated, func() error { return p.Configs.SetCapacity(p.ctx, want.Scope(), c) })
}

func (p *restorer) service(s *backup.Service) error {
	key, meta := s.Key(), s.Meta()
	all := slices.Concat(s.Instances, s.Overrides)
	for _, in := range s.Instances {
		if in.Registered != nil && in.Override != nil {
			all = append(all, *in.Registered, *in.Override)
		}
	}
	if err := validateService(key, meta, all); err != nil {
		return err
	}
	v := p.Reader.View(key)
	if isExpiring(v) {
		v = nil // its owner may not have it
	}
	do := func(outcome backup.Outcome, cmd naming.Command) error {
		return p.write(outcome, func() error {
			_, err := p.Registry.Do(p.ctx, key, cmd)
			return err
		})
	}
	if s.Configured() || len(s.Instances) == 0 {
		var err error
		if v == nil {
			v, err = p.create(key, meta, do)
		} else {
			err = p.settings(v, meta, do)
		}
		if err != nil {
			return err
		}
	}
	outcome := backup.Updated
	if v == nil {
		outcome = backup.Created
	}
	for _, in := range s.Instances {
		want := in.Instance()
		have, listed := find(p.Reader.View(key), want) // read again: the object may have the ip:port twice
		switch {
		case have != nil && have.SameAttributes(want):
			continue
		case listed != have: // registering it would displace the listed one
			p.result.Differs = append(p.result.Differs, fmt.Sprintf(
				"instance %s:%d is already in cluster %s: Nacos 2.0 allows an address in only one cluster", want.IP, want.Port, listed.Cluster))
			continue
		case have == nil:
		case !p.conflict("instance %s:%d has a different weight, state or metadata", want.IP, want.Port):
			continue
		}
		if err := p.register(key, in, func(cmd naming.Command) error { return do(outcome, cmd) }); err != nil {
			return fmt.Errorf("register instance %s:%d: %w", want.IP, want.Port, err)
		}
	}
	return p.overrides(v, s.Overrides, outcome, do)
}

// create creates a service. If its owner turns out to have it, because it is empty there or new, create
// restores its settings instead, and returns what the owner had.
func (p *restorer) create(key naming.Key, meta naming.ServiceMeta, do func(backup.Outcome, naming.Command) error) (*naming.View, error) {
	createErr := do(backup.Created, naming.CreateService{Meta: meta})
	if !errdefs.IsRejection(createErr) {
		return nil, createErr
	}
	for _, model := range []naming.DataModel{naming.V2, naming.V1} { // the owner may maintain only one
		owner, err := p.Registry.Do(p.ctx, key, naming.Inspect{DataModel: model})
		if err != nil {
			return nil, err
		}
		if owner.View != nil {
			p.result.Outcome = ""
			return owner.View, p.settings(owner.View, meta, do)
		}
	}
	return nil, createErr
}

// isExpiring reports whether a service has nothing that would keep it. Only some nodes know such a service.
func isExpiring(v *naming.View) bool {
	return v != nil && v.Meta == nil && len(v.All())+len(v.Overrides) == 0
}

// register restores a persistent instance with its override, in an order that never lists the
// values beneath the override.
func (p *restorer) register(key naming.Key, in backup.Instance, do func(naming.Command) error) error {
	addr := in.Instance().Addr()
	if err := do(naming.Register{Instance: in.Instance()}); err != nil {
		return err
	}
	v := p.Reader.View(key)
	keepsOverrides := v != nil && v.DataModel != naming.V1
	if !keepsOverrides || in.Registered == nil || in.Override == nil {
		return nil
	}
	if err := do(naming.Update{Addr: addr, Override: in.Override.AsOverride()}); err != nil {
		return err
	}
	return do(naming.Register{Instance: in.Registered.Instance()})
}

// overrides restores operators' overrides of ephemeral instances.
func (p *restorer) overrides(
	v *naming.View, list []backup.Instance, outcome backup.Outcome, do func(backup.Outcome, naming.Command) error,
) error {
	for _, o := range list {
		in := o.Instance()
		want, addr := o.AsOverride(), in.Addr()
		if v != nil && v.Overrides[addr] != nil {
			have := v.Overrides[addr].Inherit(want.Weight, want.Enabled)
			// The update would neither end the deadline of a drain, nor narrow the drain.
			if want.KeptUntil == 0 {
				have.KeptUntil = 0
			}
			have.WholeHost = have.WholeHost && want.WholeHost
			if have.Same(&want) || !p.conflict("ephemeral instance %s:%d has a different override", in.IP, in.Port) {
				continue
			}
		}
		err := do(outcome, naming.Update{Addr: addr, Ephemeral: true, Override: want})
		if errdefs.KindOf(err) == errdefs.KindNotFound { // in 1.X mode an override needs a registered instance
			p.result.Differs = append(p.result.Differs,
				fmt.Sprintf("ephemeral instance %s:%d is not registered: try again when it is", in.IP, in.Port))
			continue
		}
		if err != nil {
			return fmt.Errorf("override ephemeral instance %s:%d: %w", in.IP, in.Port, err)
		}
	}
	return nil
}

// settings restores the settings of an existing service and its clusters.
func (p *restorer) settings(v *naming.View, want naming.ServiceMeta, do func(backup.Outcome, naming.Command) error) error {
	have := backup.ServiceOf(v.Key, naming.ServiceMeta{}, nil)
	if v.Meta != nil {
		have = backup.ServiceOf(v.Key, *v.Meta, nil)
	}
	current := have.Meta()
	isDefault := current.ProtectThreshold == 0 && current.Metadata.Empty() && current.Selector.Type == "none"
	clusters := current.Clusters
	current.Clusters, want.Clusters = nil, slices.Clone(want.Clusters)
	wantClusters := want.Clusters
	want.Clusters = nil
	needsUpdate := !reflect.DeepEqual(current, want) || isExpiring(v) // stored settings keep it
	if needsUpdate && (isDefault || p.conflict("the protect threshold, metadata or selector differs")) {
		if err := do(backup.Updated, naming.UpdateService{Meta: want}); err != nil {
			return err
		}
	}
	for _, c := range wantClusters {
		i := slices.IndexFunc(clusters, func(have naming.ClusterMeta) bool { return have.Name == c.Name })
		if i >= 0 && (reflect.DeepEqual(clusters[i], c) || !p.conflict("cluster %s has different health checks or metadata", c.Name)) {
			continue
		}
		if err := do(backup.Updated, naming.UpdateCluster{Cluster: c}); err != nil {
			return err
		}
	}
	return nil
}

// find returns the persistent instance at an address, and the one that is listed there. In 2.0 that
// may be one in another cluster. Either may be nil.
func find(v *naming.View, want *naming.Instance) (have, listed *naming.Instance) {
	if v == nil {
		return nil, nil
	}
	return naming.V1.Lookup(v.All(), want.Addr(), false), v.DataModel.Lookup(v.Instances, want.Addr(), false)
}

// validateService applies the same validation as client requests get.
func validateService(key naming.Key, meta naming.ServiceMeta, instances []backup.Instance) error {
	parsed, err := naming.NewKey(key.Namespace, key.Group, key.Name)
	if err != nil {
		return err
	}
	if parsed != key {
		return errdefs.Invalid("%q is not a valid service name", key.String())
	}
	if !(meta.ProtectThreshold >= 0 && meta.ProtectThreshold <= 1) {
		return errdefs.Invalid("the protect threshold must be between 0 and 1")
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
