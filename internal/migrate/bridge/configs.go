package bridge

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// bridgeAuthor is the author that the config history records for the bridge's writes.
var bridgeAuthor = configs.Author{User: "bridge"}

// The fields that need more than a string comparison. Content includes the data key, because the
// two must not be merged separately.
const (
	fieldContent = "content"
	fieldType    = "type"
	fieldTags    = "tags"
	fieldBetaIPs = "betaIps"
)

// hiddenFields are those that Nacos 3 stores but does not return.
var hiddenFields = []string{"use", "effect", "schema"}

// stringFields returns the remaining fields of a config.
func stringFields(c *backup.Config) map[string]*string {
	return map[string]*string{
		fieldType: &c.Type,
		"appName": &c.AppName,
		"desc":    &c.Desc,
		"use":     &c.Use,
		"effect":  &c.Effect,
		"schema":  &c.Schema,
	}
}

// configFields returns the fields of a config or gray release, which may be nil.
func (c *comparer) configFields(config *backup.Config) merge.Fields {
	if config == nil {
		return nil
	}
	sorted := func(list []string) string { return strings.Join(slices.Sorted(slices.Values(list)), ",") }
	f := merge.Fields{fieldContent: configs.MD5(config.Content)}
	if config.EncryptedDataKey != "" {
		f[fieldContent] += ", data key " + configs.MD5(config.EncryptedDataKey)
	}
	switch config.Name().Variant {
	case configs.Beta:
		f[fieldBetaIPs] = sorted(config.BetaIPs)
	case configs.Main:
		for name, value := range stringFields(config) {
			if !c.api.HidesFields() || !slices.Contains(hiddenFields, name) {
				f[name] = fieldValue(*value)
			}
		}
		f[fieldType], f[fieldTags] = configs.TypeOf(config.Type), sorted(config.Tags)
	}
	return f
}

// contentMD5 returns the checksum of the content alone.
func contentMD5(f merge.Fields) string {
	md5, _, _ := strings.Cut(f[fieldContent], ",")
	return md5
}

// withFields returns a copy of config with the named fields of from.
func withFields(config, from *backup.Config, names []string) *backup.Config {
	if config == nil {
		return from
	}
	out := *config
	for _, name := range names {
		switch name {
		case fieldContent:
			out.Content, out.EncryptedDataKey = from.Content, from.EncryptedDataKey
		case fieldTags:
			out.Tags = from.Tags
		case fieldBetaIPs:
			out.BetaIPs = from.BetaIPs
		default:
			*stringFields(&out)[name] = *stringFields(from)[name]
		}
	}
	return &out
}

// localVariants returns a local config and its gray releases.
func (c *comparer) localVariants(k configs.Key) (map[configs.Variant]*backup.Config, error) {
	out := map[configs.Variant]*backup.Config{}
	for name := range c.cfg.Contents.Configs.Entry(k).Published(k) {
		config, err := c.cfg.Contents.Configs.Read(name)
		if err != nil {
			return nil, err
		}
		if config != nil {
			out[name.Variant] = backup.ConfigOf(config)
		}
	}
	return out, nil
}

// remoteConfig reads a config from the remote, and returns its key there. Before Nacos 3, one of the
// default namespace may be in the tenant "public", which after its deletion only the history shows.
func (c *comparer) remoteConfig(ctx context.Context, k configs.Key, tags []string) (configs.Key, *nacosclient.ConfigState, error) {
	listed, isListed := c.listing.configs[k]
	key := cmp.Or(listed.Key, k)
	known := func(s *nacosclient.ConfigState) bool {
		return s.Variants[configs.Main] != nil || s.Unreadable[configs.Main] != nil || s.LastOp[configs.Main] != ""
	}
	state, err := c.api.Config(ctx, key, tags)
	if err != nil || isListed || k.Namespace != "" || known(state) {
		return key, state, err
	}
	k.Namespace = naming.DefaultNamespace
	if public, err := c.api.Config(ctx, k, tags); err != nil || known(public) {
		return k, public, err
	}
	return key, state, nil
}

// inspectConfig returns a config, and then its gray releases.
func (c *comparer) inspectConfig(ctx context.Context, s subject) ([]*object, error) {
	k, base := s.configKey(), c.baseline.of(s)
	variants := map[configs.Variant]bool{configs.Main: true}
	for part := range base {
		variants[configs.Variant(part)] = true
	}
	for name := range c.cfg.Contents.Configs.Entry(k).Published(k) {
		variants[name.Variant] = true
	}
	tags := slices.Clone(c.discovery.Tags[k])
	for v := range variants {
		if v.Tag() != "" {
			tags = append(tags, v.Tag())
		}
	}
	remoteKey, remote, err := c.remoteConfig(ctx, k, tags)
	if err != nil {
		return nil, err
	}
	local, err := c.localVariants(k)
	if err != nil {
		return nil, err
	}
	for v := range remote.Variants {
		variants[v] = true
	}
	for v := range remote.Unreadable {
		variants[v] = true
	}
	var objects []*object
	for _, v := range slices.Sorted(maps.Keys(variants)) {
		o := &object{subject: s, part: string(v), kind: KindConfig, name: k.String(), unreadable: remote.Unreadable[v],
			writer: &configWriter{c, configs.Name{Key: k, Variant: v}, remoteKey, local, remote}}
		o.Local, o.Remote = c.configFields(local[v]), c.configFields(remote.Variants[v])
		if noKey, ok := errors.AsType[*nacosclient.NoDataKeyError](o.unreadable); ok {
			for _, known := range []merge.Fields{o.Local, base[o.part].Fields} { // the same ciphertext has the same key
				if contentMD5(known) == noKey.MD5 {
					o.Remote, o.unreadable = known, nil
				}
			}
		}
		objects = append(objects, o)
		if v == configs.Main {
			o.Absence, err = c.configAbsence(k, o.State, remote)
			if err != nil {
				return nil, err
			}
			continue
		}
		// Gray releases are never lost without their config, so an absent one has been deleted.
		o.kind, o.name, o.Absence = KindGray, k.String()+", release "+string(v), merge.Deleted
		switch main := objects[0]; {
		case main.unreadable != nil:
			o.unreadable = main.unreadable
		case main.Local == nil || main.Remote == nil:
			o.blocked = "its config is not on both sides"
			p := merge.Merge(base[o.part].Base, o.State)
			created := p.Action == merge.CreateLocal || p.Action == merge.CreateRemote
			main.Touched = main.Touched || o.unreadable != nil || p.Conflict || created
		case o.Remote == nil && o.unreadable == nil && remote.Published(v):
			o.unreadable = errors.New("the remote server has it in its history, but does not serve it")
		}
	}
	return objects, nil
}

// configAbsence explains a config that only one side has, by the history of the other side.
func (c *comparer) configAbsence(k configs.Key, s merge.State, remote *nacosclient.ConfigState) (merge.Absence, error) {
	op := remote.LastOp[configs.Main]
	if s.Local == nil && s.Remote != nil {
		history, _, err := c.cfg.Contents.Configs.History(k, 0, 1)
		op = ""
		if err != nil {
			return 0, err
		} else if len(history) > 0 {
			op = history[0].Op
		}
	}
	if op == configs.Deleted {
		return merge.Deleted, nil
	}
	return merge.Lost, nil
}

// configWriter writes one variant of a config.
type configWriter struct {
	*comparer
	name      configs.Name
	remoteKey configs.Key
	local     map[configs.Variant]*backup.Config
	remote    *nacosclient.ConfigState
}

func (w *configWriter) writeLocal(ctx context.Context, p merge.Plan) error {
	service, local := w.cfg.Contents.Configs, w.local[w.name.Variant]
	if now, err := service.Read(w.name); err != nil {
		return err
	} else if (now == nil) != (local == nil) || now != nil && !maps.Equal(w.configFields(backup.ConfigOf(now)), w.configFields(local)) {
		return errChanging
	}
	if p.Action == merge.DeleteLocal {
		return service.Remove(ctx, w.name, bridgeAuthor)
	}
	w.forgetGrays(p)
	publish := withFields(local, w.remote.Variants[w.name.Variant], p.Pull).Publish()
	publish.By = bridgeAuthor
	if local != nil {
		publish.CAS = configs.MD5(local.Content)
	}
	return service.Publish(ctx, publish)
}

// forgetGrays drops the baseline of the gray releases when their config is copied to the other
// side, so that they are copied too, instead of counting as deleted there.
func (w *configWriter) forgetGrays(p merge.Plan) {
	if w.name.Variant != configs.Main || p.Action == merge.Update {
		return
	}
	s := configSubject(w.name.Key)
	for part := range w.baseline.of(s) {
		if part != string(configs.Main) {
			w.baseline.set(s, part, entry{})
		}
	}
}

func (w *configWriter) writeRemote(ctx context.Context, p merge.Plan) error {
	v := w.name.Variant
	remote := w.remote.Variants[v]
	// Nacos's compare-and-set covers neither the other fields, nor creation, nor deletion.
	if changed, err := w.api.Changed(ctx, w.remoteKey, w.remote); err != nil || changed {
		return cmp.Or(err, errChanging)
	}
	if p.Action == merge.DeleteRemote {
		// Nacos would keep the gray releases, and they would reappear with the next config of this name.
		for _, gray := range slices.Concat(slices.Collect(maps.Keys(w.remote.Variants)), slices.Collect(maps.Keys(w.remote.Unreadable))) {
			if v == configs.Main && gray != v {
				if err := w.api.RemoveConfig(ctx, configs.Name{Key: w.remoteKey, Variant: gray}); err != nil {
					return err
				}
			}
		}
		return w.api.RemoveConfig(ctx, configs.Name{Key: w.remoteKey, Variant: v})
	}
	w.forgetGrays(p)
	fields, md5 := p.Push, ""
	if w.api.HidesFields() { // a write clears them, and the local values are the only ones known
		fields = slices.Concat(fields, hiddenFields)
	}
	if remote != nil && v == configs.Main {
		md5 = configs.MD5(remote.Content)
	}
	return w.api.PutConfig(ctx, w.remoteKey, withFields(remote, w.local[v], fields), md5)
}
