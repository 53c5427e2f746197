package http

import (
	"slices"

	"github.com/valyala/fasthttp"
)

// accessLevel says who may use a route. With authentication off, everyone may use clientWrite and
// the levels listed after it.
type accessLevel uint8

const (
	admin         accessLevel = iota // administrators; the zero value, and so the default
	clusterOnly                      // other servers of the cluster, and administrators
	account                          // users for their own account, administrators for any
	clientWrite                      // write permission on the service; forwarded while Java nodes lead
	clientList                       // read permission on services; the list is filtered
	clientRead                       // read permission on the service
	configWrite                      // write permission on the config
	configRead                       // read permission on the config
	authenticated                    // any user
	public                           // everyone, always
	unsupported                      // everyone, but only Java nodes of this cluster get more than an error
)

func (l accessLevel) String() string {
	return [...]string{"admin", "cluster", "account", "client-write", "client-list", "client-read", "config-write", "config-read", "signed-in", "public", "refused"}[l]
}

// route is a method and a path below the context path. Each path is also served with a trailing
// slash.
type route struct {
	method, path string
	access       accessLevel
	handle       func(*request) error
}

const metricsPath = "/actuator/prometheus"

// routes returns all routes.
func routes() []route {
	const (
		get, post, put   = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
		patch, deleteAny = fasthttp.MethodPatch, fasthttp.MethodDelete
	)
	list := []route{
		{post, "/v1/ns/instance", clientWrite, (*request).registerInstance},
		{deleteAny, "/v1/ns/instance", clientWrite, (*request).deregisterInstance},
		{put, "/v1/ns/instance", clientWrite, (*request).updateInstance},
		{patch, "/v1/ns/instance", clientWrite, (*request).patchInstance},
		{get, "/v1/ns/instance", clientRead, (*request).showInstance},
		{get, "/v1/ns/instance/list", clientRead, (*request).listInstances},
		{put, "/v1/ns/instance/beat", clientWrite, (*request).beat},
		{put, "/v1/ns/instance/metadata/batch", clientWrite, (*request).putMetadata},
		{deleteAny, "/v1/ns/instance/metadata/batch", clientWrite, (*request).removeMetadata},
		{get, statusesPath, clientRead, (*request).instanceStatuses},

		{post, "/v1/ns/service", clientWrite, (*request).createService},
		{deleteAny, "/v1/ns/service", clientWrite, (*request).removeService},
		{put, "/v1/ns/service", clientWrite, (*request).updateService},
		{get, "/v1/ns/service", clientRead, (*request).showService},
		{get, "/v1/ns/service/list", clientList, (*request).listServices},
		{get, "/v1/ns/service/names", clientList, (*request).serviceNames},
		{get, "/v1/ns/service/subscribers", clientRead, (*request).listSubscribers},

		{get, "/v1/ns/catalog/service", clientRead, (*request).catalogService},
		{get, "/v1/ns/catalog/services", clientList, (*request).catalogServices},
		{get, "/v1/ns/catalog/instances", clientRead, (*request).catalogInstances},
		{get, "/v1/ns/catalog/rt/service", clientRead, (*request).checkResponseTimes},

		{put, "/v1/ns/cluster", clientWrite, (*request).updateCluster},
		{put, "/v1/ns/health", clientWrite, (*request).setHealth},
		{put, "/v1/ns/health/instance", clientWrite, (*request).setHealth},
		{get, "/v1/ns/health/server", public, (*request).healthServer},
		{get, "/v1/ns/health/checkers", public, (*request).healthCheckers},
	}
	for _, operator := range []string{"/v1/ns/operator", "/v1/ns/ops"} {
		list = append(list,
			route{get, operator + "/switches", authenticated, (*request).showSwitches},
			route{put, operator + "/switches", admin, (*request).setSwitch},
			route{get, operator + "/metrics", public, (*request).operatorMetrics},
			route{get, operator + "/servers", public, (*request).operatorServers},
			route{get, operator + "/cluster/state", authenticated, (*request).clusterState},
			route{get, operator + "/push/state", authenticated, (*request).pushState},
			route{get, operator + "/distro/server", clientRead, (*request).responsibleForService},
			route{get, operator + "/distro/client", authenticated, since2((*request).responsibleForClient)},
			route{get, operator + "/distro/status", authenticated, only142((*request).distroStatus)},
			route{put, operator + "/log", admin, (*request).setLogLevel},
		)
	}
	list = append(list,
		route{get, "/v1/ns/upgrade/ops/metrics", public, (*request).upgradeMetrics},
		route{get, "/v1/ns/upgrade/ops/explain", public, (*request).explainUpgrade},
		route{put, "/v1/ns/upgrade/ops/lead", admin, (*request).setLead},
	)
	list = slices.Concat(list, upgradeOpsRoutes(), unsupportedRoutes(), accountRoutes(), configRoutes(), v2Routes(), targetRoutes())
	return append(list,
		route{get, "/v1/console/namespaces", authenticated, (*request).listNamespaces},
		route{post, "/v1/console/namespaces", admin, (*request).createNamespace},
		route{put, "/v1/console/namespaces", admin, (*request).updateNamespace},
		route{deleteAny, "/v1/console/namespaces", admin, (*request).removeNamespace},
		route{get, "/v1/console/health/liveness", public, (*request).liveness},
		route{get, "/v1/console/health/readiness", public, (*request).readiness},
		route{get, "/v1/console/server/state", public, (*request).serverState},
		route{get, "/v1/console/troubles", authenticated, (*request).showProblems},
		route{get, "/v1/console/figures", authenticated, (*request).listSamples},
		route{get, "/v1/console/clients", authenticated, (*request).showClients},
		route{get, "/v1/console/client", authenticated, (*request).showClient},

		route{get, "/v1/core/cluster/nodes", authenticated, (*request).clusterNodes},
		route{get, "/v1/core/cluster/simple/nodes", authenticated, (*request).clusterSimpleNodes},
		route{get, "/v1/core/cluster/self", authenticated, (*request).clusterSelf},
		route{get, "/v1/core/cluster/health", public, (*request).clusterHealth},
		route{get, "/v1/core/cluster/store", public, (*request).storeState},
		route{post, "/v1/core/cluster/server/leave", admin, (*request).removeMembers},
		route{get, "/v1/core/ops/idInfo", authenticated, (*request).idInfo},
		route{put, "/v1/core/ops/log", admin, (*request).setCoreLogLevel},
		route{get, "/v1/core/ops/actors", admin, (*request).listActors},
		route{get, "/v1/core/ops/actors/detail", admin, (*request).actorDetail},
		route{get, bridgePath, admin, (*request).showBridge},
		route{put, bridgePath, admin, (*request).setBridge},
		route{deleteAny, bridgePath, admin, (*request).stopBridge},
		route{get, contentsPath, admin, (*request).listContents},
		route{get, contentsPath + "/age", admin, (*request).contentsAge},
		route{post, contentsPath, admin, (*request).putContent},

		route{get, "/v2/core/loader/current", admin, (*request).listClients},
		route{get, "/v2/core/loader/cluster", admin, (*request).clusterLoad},
		route{get, "/v2/core/loader/reloadCurrent", admin, (*request).reloadClients},
		route{get, "/v2/core/loader/reloadClient", admin, (*request).reloadClient},
		route{get, "/v2/core/loader/smartReloadCluster", admin, (*request).rebalanceClients},

		route{get, "/v1/openapi.yaml", public, (*request).openAPI},
		route{get, "/actuator/health", public, (*request).health},
		route{get, metricsPath, public, (*request).prometheus},
	)
}
