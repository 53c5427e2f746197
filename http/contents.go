package http

import (
	"context"
	"encoding/json"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/naming"
)

// contentsPath serves what backup, restore and import need and Nacos's API does not have: hashes of
// passwords, all releases of configurations, and a way to compare before something is written.
const contentsPath = "/v1/core/ops/contents"

func (r *request) contents() *server.Server {
	c := &r.s.cfg
	return &server.Server{Registry: c.Registry, Reader: c.Reader, Settings: c.Settings, Configs: c.Configs, Access: c.Access}
}

// listContents answers with objects of one kind, those that come after an id; none: that was all.
func (r *request) listContents() error {
	kind, after := backup.Kind(r.spring("kind")), r.springOr("after", "")
	stale := r.springBool("stale", false)
	if r.err != nil {
		return r.err
	}
	from := r.contents()
	if err := r.checkConfigs(); err != nil {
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

// contentsAge answers how old the data of this node may be.
func (r *request) contentsAge() error { return r.result(r.age()) }

// putContent sees to it that an object is here.
func (r *request) putContent() error {
	r.about = "something" // the body may have the hash of a password, or a whole text
	rules := server.Rules{Overwrite: r.springBool("overwrite", false), DryRun: r.springBool("dryRun", false), WithHistory: r.springBool("withHistory", false), By: r.author()}
	if r.err == nil {
		r.err = r.checkConfigs()
	}
	if r.err != nil {
		return r.err
	}
	var o backup.Object
	if err := json.Unmarshal(r.Request.Body(), &o); err != nil {
		return naming.Invalid("the body is not an object of a backup: %v", err)
	}
	r.about = string(o.Kind()) + " " + o.ID()
	sync := r.s.cfg.SyncConfigs
	if k := o.Kind(); k == backup.Services || k == backup.Switches {
		sync = r.s.cfg.SyncStore
	}
	if err := upToDate(sync); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
	defer cancel()
	done, err := r.contents().Put(ctx, &o, rules)
	if err != nil {
		return err
	}
	return r.result(done)
}
