package reconcile

import (
	"context"
	"iter"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Local is this node as a [Target].
type Local struct{ Server *server.Server }

// Contents implements [Source].
func (l Local) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return func(yield func(*backup.Object, error) bool) {
		if err := l.Server.Configs.Sync(ctx); err != nil { // the listing decides what is written, so it must be current
			yield(nil, err)
			return
		}
		l.Server.Contents(kind)(yield)
	}
}

// changedConfigs returns the entries of all configs, and the configs whose entries are not the known ones.
func (l Local) changedConfigs(
	ctx context.Context, known map[configs.Key]*configs.Entry,
) (map[configs.Key]*configs.Entry, iter.Seq2[*backup.Object, error], error) {
	if err := l.Server.Configs.Sync(ctx); err != nil {
		return nil, nil, err
	}
	entries := map[configs.Key]*configs.Entry{}
	for _, name := range l.Server.Configs.Names() {
		entries[name.Key] = l.Server.Configs.Entry(name.Key)
	}
	return entries, func(yield func(*backup.Object, error) bool) {
		for k, e := range entries {
			if e == known[k] { // entries are immutable
				continue
			}
			for name := range e.Published(k) {
				if o, err := l.Server.Config(name); (o != nil || err != nil) && !yield(o, err) {
					return
				}
			}
		}
	}, nil
}

// get returns nil if the object does not exist.
func (l Local) get(id itemID) (*backup.Object, error) {
	if id.kind() != namespaceItem {
		return l.Server.Config(id.config)
	}
	for o, err := range l.Server.Contents(backup.Namespaces) {
		if err != nil || idOf(o) == id {
			return o, err
		}
	}
	return nil, nil
}

// Put implements [Target].
func (l Local) Put(ctx context.Context, o *backup.Object, _ bool) error {
	_, err := l.Server.Put(ctx, o, server.PutOptions{Overwrite: true})
	return err
}

// Remove implements [Target].
func (l Local) Remove(ctx context.Context, o *backup.Object) error {
	if o.Config != nil {
		return l.Server.Configs.Remove(ctx, o.Config.Name(), configs.Author{})
	}
	return l.Server.Settings.RemoveNamespace(ctx, o.Namespace.ID)
}

// Java is a node of Nacos 1.4 as a [Target].
type Java struct{ Client *nacosclient.Client }

func (j Java) api() *nacosclient.SyncAPI { return j.Client.SyncAPI("1.4.0") }

// Contents implements [Source].
func (j Java) Contents(ctx context.Context, kind backup.Kind) iter.Seq2[*backup.Object, error] {
	return j.Client.Contents(ctx, kind)
}

// Put implements [Target].
func (j Java) Put(ctx context.Context, o *backup.Object, exists bool) error {
	if o.Config == nil {
		return j.api().PutNamespace(ctx, naming.Namespace(*o.Namespace), exists)
	}
	c := *o.Config
	c.EncryptedDataKey = "" // Nacos 1.4 has no column for it
	return j.api().PutConfig(ctx, c.Name().Key, &c, "")
}

// Remove implements [Target].
func (j Java) Remove(ctx context.Context, o *backup.Object) error {
	if o.Config != nil {
		return j.api().RemoveConfig(ctx, o.Config.Name())
	}
	return j.api().RemoveNamespace(ctx, o.Namespace.ID)
}
