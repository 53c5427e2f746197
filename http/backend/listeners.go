package backend

import (
	"context"

	"google.golang.org/protobuf/proto"

	"nactor/actors/actorpb"
	"nactor/actors/query"
	"nactor/http"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
)

// configListeners lists the config listeners of all nodes. It implements [http.ConfigListeners].
type configListeners struct {
	local   *center.Service
	querier *query.Querier
}

// ConfigListeners also registers the handler for other nodes' listener queries.
func ConfigListeners(local *center.Service, querier *query.Querier) http.ConfigListeners {
	l := configListeners{local, querier}
	query.Handle(querier, l.respond)
	return l
}

func (l configListeners) respond(_ context.Context, q *actorpb.ConfigListenersQuery) *actorpb.ConfigListenersAnswer {
	out := &actorpb.ConfigListenersAnswer{Processes: q.Processes}
	switch ip := q.Like.GetIp(); {
	case ip != "":
		for k, md5 := range l.local.ListenedBy(ip) {
			out.Listeners = append(out.Listeners, &actorpb.ConfigListener{Ip: ip, Namespace: k.Namespace, Group: k.Group, DataId: k.DataID, Md5: md5})
		}
	case q.Processes:
		processes, exits := l.local.Processes(keyOf(q.Like))
		for _, p := range processes {
			out.Listeners = append(out.Listeners, &actorpb.ConfigListener{Ip: p.IP, Md5: p.MD5, Kind: p.Kind})
		}
		for _, e := range exits {
			out.Exits = append(out.Exits, &actorpb.ConfigExit{Ip: e.IP, Md5: e.MD5, Log: e.Log, Seq: e.Seq})
		}
	default:
		for ip, md5 := range l.local.Listeners(keyOf(q.Like)) {
			out.Listeners = append(out.Listeners, &actorpb.ConfigListener{Ip: ip, Md5: md5})
		}
	}
	out.Truncated = new(len(out.Listeners) > maxListeners)
	out.Listeners = out.Listeners[:min(maxListeners, len(out.Listeners))]
	return out
}

// maxListeners limits the size of a message. A node has fewer connections, unless their limits were raised.
const maxListeners = 100_000

func keyOf(l *actorpb.ConfigListener) configs.Key {
	return configs.Key{Namespace: l.GetNamespace(), Group: l.GetGroup(), DataID: l.GetDataId()}
}

// queryPeers queries the other nodes, skipping those that do not respond in time.
func (l configListeners) queryPeers(ctx context.Context, filter *actorpb.ConfigListener, add func(*actorpb.ConfigListener)) (coverage naming.Coverage) {
	silent := query.All(ctx, l.querier, "", func(id uint64) proto.Message {
		return &actorpb.ConfigListenersQuery{Id: id, Like: filter}
	}, func(_ string, m *actorpb.ConfigListenersAnswer) {
		for _, x := range m.Listeners {
			add(x)
		}
		if m.GetTruncated() {
			coverage = naming.Truncated
		}
	})
	if len(silent) > 0 {
		coverage = max(coverage, naming.NodeSilent)
	}
	return coverage
}

func (l configListeners) Of(ctx context.Context, k configs.Key) (map[string]string, naming.Coverage) {
	all := l.local.Listeners(k)
	filter := &actorpb.ConfigListener{Namespace: k.Namespace, Group: k.Group, DataId: k.DataID}
	coverage := l.queryPeers(ctx, filter, func(x *actorpb.ConfigListener) { all[x.Ip] = x.Md5 })
	return all, coverage
}

func (l configListeners) At(ctx context.Context, ip string) (map[configs.Key]string, naming.Coverage) {
	all := l.local.ListenedBy(ip)
	coverage := l.queryPeers(ctx, &actorpb.ConfigListener{Ip: ip}, func(x *actorpb.ConfigListener) { all[keyOf(x)] = x.Md5 })
	return all, coverage
}
