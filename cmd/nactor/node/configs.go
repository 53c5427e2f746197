package node

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/internal/configs"
	"nactor/internal/configs/service"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

// openConfigs reads the configurations, and follows what other nodes publish until the node stops.
func (p *platform) openConfigs() (err error) {
	cfg := service.Config{Store: p.data.Configurations(), Logger: p.logs.Main, KeepHistory: p.cfg.KeepHistory, Unlimited: !p.cfg.LimitConfigs}
	if p.storage.raft != nil {
		cfg.Cleans = p.storage.raft.IsLeader
	}
	if p.storage.raft != nil && p.cfg.Storage == settings.Embedded { // a database has what Java nodes have
		cfg.Store = awaiting{cfg.Store, p}
	}
	if p.configs, err = service.New(cfg); err != nil {
		return err
	}
	p.tasks.Go(func() { p.configs.Run(p.stopping) })
	return nil
}

// awaiting changes nothing while the last Java node has gone and may come back: it would bring the
// configurations that it had. Nor does it while the Java nodes are about to lead.
type awaiting struct {
	configs.Store
	p *platform
}

// Change implements configs.Store.
func (s awaiting) Change(ctx context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) error {
	if address := s.p.migration.java.awaited(); address != "" {
		return naming.Unavailable("the Java node %s has gone and may come back with the configurations that it had, so none is changed now: "+
			"start it, or run nactor upgrade replace on its machine, or say as an administrator that it does not come back: curl -X PUT 'localhost:%d/nacos/v1/ns/upgrade/ops/lead?by=nactor'",
			address, s.p.cfg.Port)
	}
	if s.p.migration.java != nil && s.p.migration.java.Frozen() {
		return naming.Unavailable("the Java nodes are about to lead and would not know this change: try again in a second")
	}
	return s.Store.Change(ctx, names, change)
}

// configListeners are those of all nodes. It implements [http.ConfigListeners].
type configListeners struct {
	own   *service.Service
	asker *query.Asker
}

// configListeners answers the questions of other nodes from now on.
func (p *platform) configListeners() configListeners {
	l := configListeners{p.configs, p.registry.services.Asker}
	l.asker.AnswerConfigs(func(like *actorpb.ConfigListener) (out []*actorpb.ConfigListener) {
		if like.GetIp() != "" {
			for k, md5 := range l.own.ListenedBy(like.Ip) {
				out = append(out, &actorpb.ConfigListener{Ip: like.Ip, Namespace: k.Namespace, Group: k.Group, DataId: k.DataID, Md5: md5})
			}
			return out
		}
		for ip, md5 := range l.own.Listeners(keyOf(like)) {
			out = append(out, &actorpb.ConfigListener{Ip: ip, Md5: md5})
		}
		return out
	})
	return l
}

func keyOf(l *actorpb.ConfigListener) configs.Key {
	return configs.Key{Namespace: l.GetNamespace(), Group: l.GetGroup(), DataID: l.GetDataId()}
}

// others asks the other nodes. One that does not answer in time is left out.
func (l configListeners) others(ctx context.Context, like *actorpb.ConfigListener, add func(*actorpb.ConfigListener)) {
	query.All(ctx, l.asker, "", func(id uint64) proto.Message {
		return &actorpb.ConfigListenersQuery{Id: id, Like: like}
	}, func(_ string, m *actorpb.ConfigListenersAnswer) {
		for _, x := range m.Listeners {
			add(x)
		}
	})
}

func (l configListeners) Of(ctx context.Context, k configs.Key) map[string]string {
	all := l.own.Listeners(k)
	l.others(ctx, &actorpb.ConfigListener{Namespace: k.Namespace, Group: k.Group, DataId: k.DataID}, func(x *actorpb.ConfigListener) { all[x.Ip] = x.Md5 })
	return all
}

func (l configListeners) At(ctx context.Context, ip string) map[configs.Key]string {
	all := l.own.ListenedBy(ip)
	l.others(ctx, &actorpb.ConfigListener{Ip: ip}, func(x *actorpb.ConfigListener) { all[keyOf(x)] = x.Md5 })
	return all
}
