package http

import (
	"context"
	"time"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

var opSyncConfigs = op(configArea, admin, (*request).syncConfigs)

func databaseRows() []row {
	return []row{
		{post, "/v1/cs/ops/localCache", opSyncConfigs.by((*request).syncConfigsV1).with(absentIn142)},
		{get, "/v1/cs/communication/dataChange", op(configArea, clusterOnly, (*request).configChanged)},
	}
}

// refreshTimeout is how long the details of a config wait for the database.
const refreshTimeout = time.Second

// refreshConfig reads a config from the database, as Nacos does for its console. Opening a config there
// and publishing it is how operators apply a change by SQL.
func (s *Server) refreshConfig(k configs.Key) {
	if s.cfg.RefreshConfig == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), refreshTimeout)
	defer cancel()
	s.cfg.RefreshConfig(ctx, k)
}

// reloadConfigs brings this node's configs up to date. With a database, all nodes read all rows.
func (s *Server) reloadConfigs() error {
	if s.cfg.ReloadDatabase != nil {
		return awaitSync(s.cfg.ReloadDatabase)
	}
	return awaitSync(s.cfg.SyncConfigs)
}

// syncConfigs responds once this node's cache has every acknowledged change, and those by SQL.
func (r *request) syncConfigs() error {
	r.note(audit.New("config.sync"))
	if err := r.s.reloadConfigs(); err != nil {
		return err
	}
	return r.marshal("Local cache updated from store successfully!")
}

// syncConfigsV1 is like [request.syncConfigs], with the response of the v1 API.
func (r *request) syncConfigsV1() error {
	r.note(audit.New("config.sync"))
	if err := r.s.reloadConfigs(); err != nil {
		return err
	}
	r.text("200")
	return nil
}

// configChanged handles the notification that Java nodes send each other after each change. They
// wait for the response.
func (r *request) configChanged() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	if r.s.cfg.ReloadConfigs == nil {
		return errdefs.Rejected("this server does not share your database: it stores configs itself")
	}
	r.s.cfg.ReloadConfigs(key)
	return r.respondBool(true)
}
