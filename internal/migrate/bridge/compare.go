package bridge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// comparer reads the durable objects of both sides. The sync, the preview and the verification all
// use it, so they agree on what differs. It writes nothing by itself.
type comparer struct {
	cfg      Config
	settings Settings
	api      *nacosclient.SyncAPI
	mark     string // identifies this cluster's persistent records
	baseline *baseline

	// These are replaced between comparisons.
	discovery nacosclient.Discovery
	listing   *listing
}

// newComparer returns a comparer with the latest baseline. The session must be connected.
func (s *session) newComparer(ctx context.Context) (*comparer, error) {
	if err := s.cfg.Contents.Configs.Sync(ctx); err != nil {
		return nil, err
	}
	mark, _, err := s.cfg.Documents.Document(markDocument)
	if err != nil {
		return nil, err
	}
	baseline, err := loadBaseline(s.cfg.Documents, s.settings)
	return &comparer{cfg: s.cfg, settings: s.settings, api: s.server.API, mark: string(mark), baseline: baseline}, err
}

// object is one object on both sides.
type object struct {
	subject
	part       string
	kind, name string // for operators
	merge.State
	writer

	unreadable error  // if set, State is meaningless
	blocked    string // why the merge must leave it alone
	holdNote   string // explains a [merge.Hold] that is due to State.Absence
	withdrawal bool   // see [syncer.withdrawalsLast]
	postponed  bool   // it must not be written to the remote yet
}

// writer applies a plan to one side of an object. It is nil for objects that are not synced.
type writer interface {
	writeLocal(ctx context.Context, p merge.Plan) error
	writeRemote(ctx context.Context, p merge.Plan) error
}

// inspect reads the objects of a subject from both sides. It reads the remote first, so that the
// local state is as fresh as possible when it is overwritten.
func (c *comparer) inspect(ctx context.Context, s subject) ([]*object, error) {
	switch s.Kind {
	case KindConfig:
		return c.inspectConfig(ctx, s)
	case KindInstance:
		return c.inspectService(ctx, s)
	}
	return c.inspectNamespaces(ctx)
}

// listing is what the remote lists. It only tells where to look: a config that it lacks may exist.
type listing struct {
	namespaces []naming.Namespace
	configs    map[configs.Key]nacosclient.ListedConfig
	failed     map[string]error // the namespaces that could not be listed
	used       map[string]bool  // the namespaces that have configs, selected or not
	shadowed   []configs.Key    // in Nacos's namespace "public", with a namesake in the default one
}

// list lists the remote's configs. Clients may use a namespace without creating it, so it looks in
// every namespace that anything has revealed, and in those of also.
func (c *comparer) list(ctx context.Context, also []string) (err error) {
	l := &listing{configs: map[configs.Key]nacosclient.ListedConfig{}, failed: map[string]error{}, used: map[string]bool{}}
	if len(c.settings.Services) > 0 {
		c.listing = l
		return nil
	}
	l.namespaces, err = c.api.Namespaces(ctx)
	if err != nil {
		return fmt.Errorf("list the namespaces of the remote server: %w", err)
	}
	names := slices.Concat([]string{""}, also, c.discovery.Namespaces, c.settings.Namespaces, c.cfg.Views.Namespaces())
	for _, ns := range slices.Concat(l.namespaces, c.cfg.Contents.Settings.Namespaces()) {
		names = append(names, ns.ID)
	}
	namespaces := map[string]bool{}
	for _, name := range names {
		namespaces[configs.Namespace(name)] = true
	}
	for _, s := range c.knownConfigs() {
		namespaces[s.Namespace] = true
	}
	for namespace := range namespaces {
		if configs.CheckNamespace(namespace) != nil || !c.settings.selectsNamespace(namespace) {
			continue
		}
		list, err := c.api.ListConfigs(ctx, namespace)
		if _, rejected := errors.AsType[*nacosclient.StatusError](err); rejected {
			l.failed[namespace] = err
		} else if err != nil {
			return err
		}
		l.used[namespace] = len(list) > 0
		for _, listed := range list {
			k := configs.NewKey(listed.Namespace, listed.Group, listed.DataID)
			if !c.settings.selectsConfig(k) {
				continue
			}
			if first, dup := l.configs[k]; !dup {
				l.configs[k] = listed
			} else if first.Key != listed.Key {
				l.shadowed = append(l.shadowed, k)
			}
		}
	}
	c.listing = l
	return nil
}

// knownConfigs returns the configs that exist locally or have a baseline, with duplicates.
func (c *comparer) knownConfigs() []subject {
	all := c.baseline.subjects(KindConfig)
	for _, name := range c.cfg.Contents.Configs.Names() {
		all = append(all, configSubject(name.Key))
	}
	return all
}

// configSubjects returns the selected configs of both sides, except in namespaces that could not be
// listed.
func (c *comparer) configSubjects() map[subject]bool {
	all := map[subject]bool{}
	for _, s := range c.knownConfigs() {
		if c.settings.selectsConfig(s.configKey()) && c.listing.failed[s.Namespace] == nil {
			all[s] = true
		}
	}
	for k := range c.listing.configs {
		all[configSubject(k)] = true
	}
	return all
}

// seed records which configs predate the bridge, so that it does not recreate those that have been
// deleted on the other side; see [merge.Base.Early].
func (c *comparer) seed() {
	names := c.cfg.Contents.Configs.Names()
	for k := range c.listing.configs {
		names = append(names, configs.Name{Key: k})
	}
	for _, name := range names {
		if c.settings.selectsConfig(name.Key) {
			c.baseline.setEarly(configSubject(name.Key), string(name.Variant))
		}
	}
}

// maxConcurrentSubjects limits how many subjects are compared at a time.
const maxConcurrentSubjects = 8

// forEach calls do for the subjects concurrently, until ctx is done.
func forEach(ctx context.Context, subjects []subject, do func(subject)) {
	var group errgroup.Group
	group.SetLimit(maxConcurrentSubjects)
	for _, s := range subjects {
		if ctx.Err() != nil {
			break
		}
		group.Go(func() error { do(s); return nil })
	}
	_ = group.Wait() // none fails
}

// The states of a [Difference].
const (
	LocalOnly  = "local-only"
	RemoteOnly = "remote-only"
	Different  = "different"
	Unreadable = "unreadable"
)

// Difference is an object that is not known to be the same on both sides.
type Difference struct {
	Kind   string            `json:"kind"`
	Name   string            `json:"name"`
	State  string            `json:"state"`
	Fields []FieldDifference `json:"fields,omitempty"`
	Note   string            `json:"note,omitempty"` // why, and what to do
	Synced bool              `json:"synced"`         // the bridge is meant to keep it the same
	// Changed is the side whose change the bridge is going to copy: "local" or "remote". It is empty
	// if there is nothing to copy, or something in each direction.
	Changed string `json:"changed,omitempty"`
}

// FieldDifference has both values of a field. Content is represented by its MD5.
type FieldDifference struct {
	Name   string `json:"name"`
	Local  string `json:"local"`
	Remote string `json:"remote"`
}

func (d Difference) String() string {
	var details []string
	for _, f := range d.Fields {
		details = append(details, fmt.Sprintf("%s is %q here and %q on the remote server", f.Name, f.Local, f.Remote))
	}
	state := map[string]string{
		LocalOnly:  "only on this server",
		RemoteOnly: "only on the remote server",
		Unreadable: "could not be compared",
	}[d.State]
	text := fmt.Sprintf("%s %s: %s", d.Kind, d.Name, cmp.Or(state, strings.Join(details, "; ")))
	if d.Note != "" {
		text += " (" + d.Note + ")"
	}
	return text
}

func sortDifferences(list []Difference) {
	slices.SortFunc(list, func(a, b Difference) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
}

// differences returns those of the objects that differ.
func (c *comparer) differences(objects []*object) (out []Difference) {
	for _, o := range objects {
		d := Difference{Kind: o.kind, Name: o.name, Note: o.blocked, Synced: o.writer != nil}
		switch {
		case o.unreadable != nil && o.Local == nil:
			d.State, d.Note = RemoteOnly, o.unreadable.Error()
		case o.unreadable != nil:
			d.State, d.Note = Unreadable, o.unreadable.Error()
		case o.Local == nil && o.Remote == nil:
			continue
		case o.Local == nil:
			d.State = RemoteOnly
		case o.Remote == nil:
			d.State = LocalOnly
		default:
			d.State, d.Fields = Different, fieldDifferences(o.Local, o.Remote)
			if len(d.Fields) == 0 {
				continue
			}
		}
		p := merge.Merge(c.baseline.get(o.subject, o.part).Base, o.State)
		if d.Synced && d.Note == "" {
			d.Changed = changedSide(p)
		}
		if d.Note == "" && p.Action == merge.Hold {
			d.Note = o.holdNote
			if p.Base.Early {
				d.Note = "it seems to have been deleted on the other side while no bridge was running: " +
					"delete it on this side too, or create it again on that one"
			}
		}
		out = append(out, d)
	}
	return out
}

func changedSide(p merge.Plan) string {
	pulls, pushes := p.Action == merge.DeleteLocal || len(p.Pull) > 0, p.Action == merge.DeleteRemote || len(p.Push) > 0
	switch {
	case pulls == pushes:
		return ""
	case pulls:
		return "remote"
	}
	return "local"
}

func fieldDifferences(local, remote merge.Fields) (out []FieldDifference) {
	for _, name := range local.Differing(remote) {
		out = append(out, FieldDifference{name, local[name], remote[name]})
	}
	return out
}

// listingDifferences returns what the listing could not account for.
func (c *comparer) listingDifferences() (out []Difference) {
	for _, namespace := range slices.Sorted(maps.Keys(c.listing.failed)) {
		out = append(out, Difference{
			Kind:   KindConfig,
			Name:   configs.Key{Namespace: namespace, Group: "*", DataID: "*"}.String(),
			State:  Unreadable,
			Note:   c.listing.failed[namespace].Error(),
			Synced: true,
		})
	}
	for _, k := range c.listing.shadowed {
		out = append(out, Difference{Kind: KindConfig, Name: k.String(), State: RemoteOnly,
			Note: `Nacos has a second config of this name, in a namespace with the ID "public"; ` +
				"Nactor merges that namespace with the default one"})
	}
	return out
}

// fieldValue returns a value as it is compared and stored: long ones are abbreviated.
func fieldValue(value string) string {
	const limit, prefix = 512, 64
	if len(value) <= limit {
		return value
	}
	return strings.ToValidUTF8(value[:prefix], "") + "… (MD5 " + configs.MD5(value) + ")"
}
