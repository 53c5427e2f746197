package node

import (
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"

	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/configs"
	"nactor/internal/configs/notify"
	"nactor/internal/configs/service"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/persistence/database"
	"nactor/persistence/records"
)

// platform is configs, accounts and namespaces, in the node's store or in an external database.
type platform struct {
	*env
	storage    *storage
	membership *membership
	registry   *registry
	migration  *migration
	readiness  *readiness
	tasks      *tasks

	data     platformData
	database *database.Store  // nil: the data is in the node's store
	tellJava *notify.Notifier // of changes in the database; nil: there is none
	access   *access.Control
	configs  *service.Service
}

func (p *platform) start(ctx context.Context) error {
	if err := p.openData(ctx); err != nil {
		return err
	}
	p.openAccess()
	if p.database != nil {
		p.tasks.Go(p.warnOfShippedPassword)
	}
	return p.openConfigs()
}

func (p *platform) stop(context.Context) error {
	p.tasks.stop()
	if p.database == nil {
		return nil
	}
	return p.database.Close()
}

// platformData keeps what is not about services: configurations, accounts and namespaces.
type platformData interface {
	Configurations() configs.Store
	Accounts() auth.Store
	// Settings returns the switches of own, and the namespaces of the platform.
	Settings(own naming.Settings) naming.Settings
	// reload puts the accounts in force that this node has after a sync of its configurations.
	reload() error
}

// sync does the same for what the platform keeps.
func (p *platform) sync(ctx context.Context) error {
	if err := p.configs.Sync(ctx); err != nil {
		return err
	}
	return errors.Join(p.data.reload(), p.storage.settings.Reload(ctx))
}

// openData opens the database that is configured, or finds the place for platform data in the node's own
// store.
func (p *platform) openData(ctx context.Context) error {
	if p.cfg.Storage != settings.External {
		accounts, err := records.OpenAccounts(p.storage.store)
		p.data = embedded{p.storage.store.Configurations(), accounts}
		return err
	}
	o := databaseOptions(p.cfg)
	o.CopyDir, o.Logger, o.Fatal = filepath.Join(p.cfg.DataDir(), "database"), p.logs.Main, p.diskFailed
	db, err := database.Open(ctx, o)
	if err != nil {
		return err
	}
	p.database = db
	p.data = external{p}
	p.tellJava = notify.New(notify.Config{Nodes: p.javaMembers, Header: p.asServer(), Logger: p.logs.Main})
	p.tasks.Go(func() { db.Run(p.stopping) })
	p.tasks.Go(func() { p.tellJava.Run(p.stopping) })
	return nil
}

func databaseOptions(cfg *settings.Config) database.Options {
	d := cfg.Database
	return database.Options{Platform: database.Platform(d.Platform), Servers: d.Servers, MaxOpen: d.MaxOpen, MaxIdle: d.MaxIdle, ConnectTimeout: d.ConnectTimeout, IdleTime: d.IdleTime, LifeTime: d.LifeTime}
}

// warnOfShippedPassword looks for the administrator that the tables of a Nacos come with.
func (p *platform) warnOfShippedPassword() {
	const shipped = "nacos"
	u, found := p.access.Accounts().User(shipped)
	if found && bcrypt.CompareHashAndPassword([]byte(u.Hash), []byte(shipped)) == nil {
		p.logs.Main.Warn("the administrator nacos in the database has the password that Nacos is shipped with, which everybody knows: change it")
	}
}

// embedded is the node's own store.
type embedded struct {
	configurations configs.Store
	accounts       *records.Accounts
}

func (e embedded) Configurations() configs.Store                { return e.configurations }
func (e embedded) Accounts() auth.Store                         { return e.accounts }
func (e embedded) Settings(own naming.Settings) naming.Settings { return own }
func (e embedded) reload() error                                { return e.accounts.Reload() }

// external is a database that other nodes use too. They are told at once what this one has written. What they
// miss, they find by themselves a little later.
type external struct{ p *platform }

func (e external) Configurations() configs.Store {
	return sharedConfigs{e.p.database.Configurations(), e.p}
}
func (e external) Accounts() auth.Store { return sharedAccounts{e.p.database.Accounts(), e.p} }
func (e external) Settings(own naming.Settings) naming.Settings {
	return sharedSettings{own, e.p.database.Namespaces(), e.p}
}

func (external) reload() error { return nil }

type sharedConfigs struct {
	configs.Store
	p *platform
}

// Change implements [configs.Store].
func (s sharedConfigs) Change(ctx context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) error {
	releases := map[configs.Name][]configs.Name{} // that go with a configuration
	for _, name := range names {
		e, err := s.Entry(name.Key)
		if err != nil {
			return err
		}
		var all []configs.Name
		for n := range e.Published(name.Key) {
			if n.Variant != configs.Main {
				all = append(all, n)
			}
		}
		releases[configs.Name{Key: name.Key}] = all
	}
	var done configs.Changes
	err := s.Store.Change(ctx, names, func(now []*configs.Config) (_ configs.Changes, err error) {
		done, err = change(now)
		return done, err
	})
	if err != nil && naming.KindOf(err) != naming.KindUnavailable { // what is unavailable may have been done
		return err
	}
	var changed []configs.Name
	for _, c := range done.Write {
		changed = append(changed, c.Name)
	}
	for _, name := range done.Remove {
		changed = append(append(changed, name), releases[name]...)
	}
	s.p.tellOfConfigs(changed)
	return err
}

type sharedAccounts struct {
	auth.Store
	p *platform
}

// Change implements [auth.Store].
func (s sharedAccounts) Change(ctx context.Context, c auth.Change) error {
	return s.p.told(s.Store.Change(ctx, c))
}

// sharedSettings are the namespaces of the database and the switches of this cluster.
type sharedSettings struct {
	naming.Settings
	all naming.Namespaces
	p   *platform
}

func (s sharedSettings) Namespaces() []naming.Namespace { return s.all.Namespaces() }

func (s sharedSettings) CreateNamespace(ctx context.Context, ns naming.Namespace) (bool, error) {
	created, err := s.all.CreateNamespace(ctx, ns)
	return created, s.p.told(err)
}

func (s sharedSettings) UpdateNamespace(ctx context.Context, ns naming.Namespace) error {
	return s.p.told(s.all.UpdateNamespace(ctx, ns))
}

func (s sharedSettings) RemoveNamespace(ctx context.Context, id string) error {
	return s.p.told(s.all.RemoveNamespace(ctx, id))
}

// javaMembers returns the Java nodes of this cluster, also one that does not answer at the moment.
func (p *platform) javaMembers() []string {
	if s := p.registry.live.Load(); s == nil || p.migration.java == nil { // with the services there is who finds them
		return nil
	}
	return slices.DeleteFunc(p.migration.java.listed(), func(address string) bool { return p.migration.java.at(address) == nil })
}

// asServer returns the headers by which Nacos's servers know each other.
func (p *platform) asServer() http.Header {
	h := http.Header{"User-Agent": {"Nacos-Server:v" + p.cfg.AsVersion}, "Ophandleip": {p.cfg.IP}}
	if id := p.cfg.Access.Identity; id.Value != "" {
		h.Set(id.Header, id.Value)
	}
	return h
}

// databaseInbox takes what other nodes have changed in the common database.
const databaseInbox = "database"

// maxTold is how many configurations there are in one message.
const maxTold = 1000

// tellOfConfigs tells all who use the database which configurations this node has changed.
func (p *platform) tellOfConfigs(names []configs.Name) {
	p.tellJava.Changed(names...)
	var keys []*actorpb.Key
	seen := map[configs.Key]bool{}
	for _, name := range names {
		if !seen[name.Key] {
			seen[name.Key] = true
			keys = append(keys, &actorpb.Key{Namespace: name.Namespace, Group: name.Group, Name: name.DataID})
		}
	}
	for some := range slices.Chunk(keys, maxTold) {
		p.tellNodes(&actorpb.DatabaseChanged{Configurations: some})
	}
}

// told tells the other nodes to look at accounts and namespaces, unless a change has failed.
func (p *platform) told(err error) error {
	if err == nil {
		p.tellNodes(&actorpb.DatabaseChanged{})
	}
	return err
}

func (p *platform) tellNodes(message proto.Message) {
	ms := p.membership.gossip()
	if ms == nil {
		return
	}
	for _, m := range ms.Members().All() {
		if m.ID != p.storage.id() && m.Up() {
			p.membership.cluster.Send(m.ID, databaseInbox, message)
		}
	}
}

// databaseChanged takes what another node tells.
func (p *platform) databaseChanged(_ string, message proto.Message) {
	m, ok := message.(*actorpb.DatabaseChanged)
	if !ok || p.database == nil {
		return
	}
	keys := make([]configs.Key, len(m.Configurations))
	for i, k := range m.Configurations {
		keys[i] = configs.Key{Namespace: k.GetNamespace(), Group: k.GetGroup(), DataID: k.GetName()}
	}
	p.database.Reread(keys...)
}
