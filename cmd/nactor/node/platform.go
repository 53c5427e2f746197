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
	"nactor/internal/configs"
	"nactor/internal/configs/notify"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/persistence/database"
	"nactor/persistence/records"
)

// platform keeps what is not about services: configurations, accounts and namespaces.
type platform interface {
	Configurations() configs.Store
	Accounts() auth.Store
	// Settings returns the switches of own, and the namespaces of the platform.
	Settings(own naming.Settings) naming.Settings
	// reload puts the accounts in force that this node has after a sync of its configurations.
	reload() error
}

// syncStore returns when this node shows every write to services, switches and documents that was
// acknowledged before the call.
func (n *Node) syncStore(ctx context.Context) error {
	if n.raft == nil {
		return nil
	}
	if err := records.Barrier(ctx, n.raft); err != nil {
		return err
	}
	return n.settings.Reload(ctx)
}

// syncPlatform does the same for what the platform keeps.
func (n *Node) syncPlatform(ctx context.Context) error {
	if err := n.configs.Sync(ctx); err != nil {
		return err
	}
	return errors.Join(n.platform.reload(), n.settings.Reload(ctx))
}

// openPlatform opens the database that is configured, or finds the place for platform data in the node's own
// store.
func (n *Node) openPlatform(ctx context.Context) error {
	if n.cfg.Storage != settings.External {
		accounts, err := records.OpenAccounts(n.store)
		n.platform = embedded{n.store.Configurations(), accounts}
		return err
	}
	o := databaseOptions(n.cfg)
	o.CopyDir, o.Logger, o.Fatal = filepath.Join(n.cfg.DataDir(), "database"), n.logs.Main, n.diskFailed
	db, err := database.Open(ctx, o)
	if err != nil {
		return err
	}
	n.database = db
	n.platform = external{n}
	n.tellJava = notify.New(notify.Config{Nodes: n.javaMembers, Header: n.asServer(), Logger: n.logs.Main})
	running, stop := context.WithCancel(context.Background())
	n.wg.Go(func() { db.Run(running) })
	n.wg.Go(func() { n.tellJava.Run(running) })
	n.wg.Go(func() { <-n.quit; stop() })
	return nil
}

func databaseOptions(cfg *settings.Config) database.Options {
	d := cfg.Database
	return database.Options{Platform: database.Platform(d.Platform), Servers: d.Servers, MaxOpen: d.MaxOpen, MaxIdle: d.MaxIdle, ConnectTimeout: d.ConnectTimeout, IdleTime: d.IdleTime, LifeTime: d.LifeTime}
}

// warnOfShippedPassword looks for the administrator that the tables of a Nacos come with.
func (n *Node) warnOfShippedPassword() {
	const shipped = "nacos"
	u, found := n.access.Accounts().User(shipped)
	if found && bcrypt.CompareHashAndPassword([]byte(u.Hash), []byte(shipped)) == nil {
		n.logs.Main.Warn("the administrator nacos in the database has the password that Nacos is shipped with, which everybody knows: change it")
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
type external struct{ n *Node }

func (e external) Configurations() configs.Store {
	return sharedConfigs{e.n.database.Configurations(), e.n}
}
func (e external) Accounts() auth.Store { return sharedAccounts{e.n.database.Accounts(), e.n} }
func (e external) Settings(own naming.Settings) naming.Settings {
	return sharedSettings{own, e.n.database.Namespaces(), e.n}
}

func (external) reload() error { return nil }

type sharedConfigs struct {
	configs.Store
	n *Node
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
	s.n.tellOfConfigs(changed)
	return err
}

type sharedAccounts struct {
	auth.Store
	n *Node
}

// Change implements [auth.Store].
func (s sharedAccounts) Change(ctx context.Context, c auth.Change) error {
	return s.n.told(s.Store.Change(ctx, c))
}

// sharedSettings are the namespaces of the database and the switches of this cluster.
type sharedSettings struct {
	naming.Settings
	all naming.Namespaces
	n   *Node
}

func (s sharedSettings) Namespaces() []naming.Namespace { return s.all.Namespaces() }

func (s sharedSettings) CreateNamespace(ctx context.Context, ns naming.Namespace) (bool, error) {
	created, err := s.all.CreateNamespace(ctx, ns)
	return created, s.n.told(err)
}

func (s sharedSettings) UpdateNamespace(ctx context.Context, ns naming.Namespace) error {
	return s.n.told(s.all.UpdateNamespace(ctx, ns))
}

func (s sharedSettings) RemoveNamespace(ctx context.Context, id string) error {
	return s.n.told(s.all.RemoveNamespace(ctx, id))
}

// javaMembers returns the Java nodes of this cluster, also one that does not answer at the moment.
func (n *Node) javaMembers() []string {
	if s := n.live.Load(); s == nil || n.java == nil { // with the services there is who finds them
		return nil
	}
	return slices.DeleteFunc(n.java.listed(), func(address string) bool { return n.java.at(address) == nil })
}

// asServer returns the headers by which Nacos's servers know each other.
func (n *Node) asServer() http.Header {
	h := http.Header{"User-Agent": {"Nacos-Server:v" + n.cfg.AsVersion}, "Ophandleip": {n.cfg.IP}}
	if id := n.cfg.Access.Identity; id.Value != "" {
		h.Set(id.Header, id.Value)
	}
	return h
}

// databaseInbox takes what other nodes have changed in the common database.
const databaseInbox = "database"

// maxTold is how many configurations there are in one message.
const maxTold = 1000

// tellOfConfigs tells all who use the database which configurations this node has changed.
func (n *Node) tellOfConfigs(names []configs.Name) {
	n.tellJava.Changed(names...)
	var keys []*actorpb.Key
	seen := map[configs.Key]bool{}
	for _, name := range names {
		if !seen[name.Key] {
			seen[name.Key] = true
			keys = append(keys, &actorpb.Key{Namespace: name.Namespace, Group: name.Group, Name: name.DataID})
		}
	}
	for some := range slices.Chunk(keys, maxTold) {
		n.tellNodes(&actorpb.DatabaseChanged{Configurations: some})
	}
}

// told tells the other nodes to look at accounts and namespaces, unless a change has failed.
func (n *Node) told(err error) error {
	if err == nil {
		n.tellNodes(&actorpb.DatabaseChanged{})
	}
	return err
}

func (n *Node) tellNodes(message proto.Message) {
	ms := n.membership()
	if ms == nil {
		return
	}
	for _, m := range ms.Members().All() {
		if m.ID != n.store.NodeID() && m.Up() {
			n.cluster.Send(m.ID, databaseInbox, message)
		}
	}
}

// databaseChanged takes what another node tells.
func (n *Node) databaseChanged(_ string, message proto.Message) {
	m, ok := message.(*actorpb.DatabaseChanged)
	if !ok || n.database == nil {
		return
	}
	keys := make([]configs.Key, len(m.Configurations))
	for i, k := range m.Configurations {
		keys[i] = configs.Key{Namespace: k.GetNamespace(), Group: k.GetGroup(), DataID: k.GetName()}
	}
	n.database.Reread(keys...)
}
