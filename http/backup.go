package http

import (
	"context"
	"encoding/json"

	"nactor/internal/audit"
	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/timeouts"
)

// contentsPath serves what backup, restore and import need beyond Nacos's API: password hashes, all
// gray releases, and a dry run that compares before writing.
const contentsPath = "/v1/core/ops/contents"

func backupRows() []row {
	return []row{
		{get, contentsPath, op(coreArea, admin, (*request).listContents).with(audited)},
		{get, contentsPath + "/age", op(coreArea, admin, (*request).contentsAge)},
		{post, contentsPath, op(coreArea, admin, (*request).putContent).with(backupBody)},
	}
}

func (r *request) backupServer() *server.Server {
	c := &r.s.cfg
	return &server.Server{Registry: c.Registry, Reader: c.Reader, Settings: c.Settings, Configs: c.Configs, Access: c.Access, Cursors: &r.s.backupCursors}
}

// listContents responds with the next objects of one kind after a given ID. An empty list marks the
// end.
func (r *request) listContents() error {
	kind, after := backup.Kind(r.springString("kind")), r.stringOr("after", "")
	listing, stale := r.stringOr("listing", ""), r.springBool("stale", false)
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("backup.read").With("kind", string(kind)).WithOptional("after", after).WithFlag("stale", stale))
	from := r.backupServer()
	from.Listing, from.InRollout = listing, r.s.cfg.Rollouts.OwnsBeta
	if err := r.checkConfigsReady(); err != nil {
		if age := r.age(); !stale || !age.LastResort || age.LastChange.IsZero() { // an empty backup could replace a good one
			return err
		}
		from.NoClients = true
	}
	list, err := from.List(kind, after)
	if err != nil {
		return err
	}
	return r.result(append([]*backup.Object{}, list...))
}

func (r *request) age() backup.Age {
	if r.s.cfg.Age == nil {
		return backup.Age{}
	}
	return r.s.cfg.Age()
}

// contentsAge reports how stale this node's data may be.
func (r *request) contentsAge() error { return r.result(r.age()) }

// putContent restores one backup object.
func (r *request) putContent() error {
	opts := server.PutOptions{
		Overwrite: r.springBool("overwrite", false), DryRun: r.springBool("dryRun", false),
		WithHistory: r.springBool("withHistory", false), Import: r.springBool("import", false), By: r.author(),
	}
	last := r.springBool("last", false)
	if r.err == nil {
		r.err = r.checkConfigsReady()
	}
	if r.err != nil {
		return r.err
	}
	var o backup.Object
	if err := json.Unmarshal(r.Request.Body(), &o); err != nil {
		return errdefs.Invalid("the body is not a backup object: %v", err)
	}
	restore := audit.New("backup.restore").WithFlag("overwrite", opts.Overwrite).WithFlag("dryRun", opts.DryRun)
	restore = restore.WithFlag("withHistory", opts.WithHistory).WithFlag("import", opts.Import)
	restore.HasEvent = o.Config != nil
	r.note(restore.With("", string(o.Kind())).With("", o.ID()))
	sync := r.s.cfg.SyncConfigs
	if k := o.Kind(); k == backup.Services || k == backup.Switches {
		sync = r.s.cfg.SyncStore
	}
	if err := awaitSync(sync); err != nil {
		return err
	}
	cause := events.Restore
	if opts.Import {
		cause = events.Import
	}
	ctx, cancel := context.WithTimeout(r.context(cause), timeouts.Request)
	defer cancel()
	done, err := r.backupServer().Put(ctx, &o, opts)
	if last && !opts.DryRun { // also if this one is unchanged or rejected
		r.s.cfg.Configs.AwaitPeers(ctx)
	}
	if err != nil {
		return err
	}
	return r.result(done)
}
