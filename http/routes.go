package http

import (
	"slices"

	"github.com/valyala/fasthttp"
)

// The methods of the route tables.
const (
	get, post, put   = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
	patch, deleteAny = fasthttp.MethodPatch, fasthttp.MethodDelete
)

// row binds an operation to a method and a path below the context path. Each path is also served
// with a trailing slash.
type row struct {
	method, path string
	operation
}

// api is a version of the HTTP API: what its routes have in common.
type api struct {
	version   int
	names     map[string]string // its names for the v1 parameters, which the handlers use
	codes     map[int]int       // its error codes for those of the v1 API
	group     apiGroup
	enveloped bool // successful responses are wrapped in [envelope]
}

// route is a row of an API's table.
type route struct {
	row
	api *api
}

// routes returns the routes for rows of a's table.
func (a *api) routes(rows []row) []route {
	list := make([]route, len(rows))
	for i, row := range rows {
		list[i] = route{row, a}
	}
	return list
}

// bare returns the API without its envelope.
func (a api) bare() *api {
	a.enveloped = false
	return &a
}

// routes returns all routes.
func routes() []route { return slices.Concat(v1API.routes(v1Rows()), v2Routes(), v3Routes()) }

var v1API = &api{version: 1}

const metricsPath = "/actuator/prometheus"

// v1Rows returns the v1 API, and the other routes that follow its conventions.
func v1Rows() []row {
	list := []row{
		{post, "/v1/ns/instance", opRegisterInstance},
		{deleteAny, "/v1/ns/instance", opDeregisterInstance},
		{put, "/v1/ns/instance", opUpdateInstance},
		{patch, "/v1/ns/instance", opPatchInstance},
		{get, "/v1/ns/instance", opShowInstance},
		{get, "/v1/ns/instance/list", opListInstances},
		{put, "/v1/ns/instance/beat", opBeat},
		{put, "/v1/ns/instance/metadata/batch", opPutMetadata},
		{deleteAny, "/v1/ns/instance/metadata/batch", opRemoveMetadata},
		{get, statusesPath, opInstanceStatuses},

		{post, "/v1/ns/service", opCreateService},
		{deleteAny, "/v1/ns/service", opRemoveService},
		{put, "/v1/ns/service", opUpdateService},
		{get, "/v1/ns/service", opShowService},
		{get, "/v1/ns/service/list", opListServices},
		{get, "/v1/ns/service/names", opServiceNames},
		{get, "/v1/ns/service/subscribers", opListSubscribers},
		{get, "/v1/ns/service/selector/types", opSelectorTypes.with(absentIn142)},

		{get, "/v1/ns/catalog/service", opCatalogService},
		{get, "/v1/ns/catalog/services", opCatalogServices},
		{get, "/v1/ns/catalog/instances", opCatalogInstances},
		{get, "/v1/ns/catalog/rt/service", opCheckResponseTimes},
		{get, "/v1/ns/catalog/health/services", opListServiceHealth},
		{get, "/v1/ns/catalog/health/service", opShowServiceHealth},
		{get, "/v1/ns/catalog/host", opShowHost},

		{put, "/v1/ns/cluster", opUpdateCluster},
		{put, "/v1/ns/health", opSetHealth},
		{put, "/v1/ns/health/instance", opSetHealth},
		{get, "/v1/ns/health/server", opHealthServer},
		{get, "/v1/ns/health/checkers", opHealthCheckers},
	}
	for _, operator := range []string{"/v1/ns/operator", "/v1/ns/ops"} {
		list = append(list,
			row{get, operator + "/switches", opShowSwitches},
			row{put, operator + "/switches", opSetSwitch},
			row{get, operator + "/metrics", opOperatorMetrics},
			row{get, operator + "/servers", opOperatorServers},
			row{get, operator + "/cluster/state", opClusterState},
			row{get, operator + "/push/state", opPushState},
			row{get, operator + "/distro/server", opResponsibleForService},
			row{get, operator + "/distro/client", opResponsibleForClient},
			row{get, operator + "/distro/status", opDistroStatus},
			row{put, operator + "/log", opSetLogLevel},
		)
	}
	list = append(list,
		row{get, "/v1/ns/upgrade/ops/metrics", opUpgradeMetrics},
		row{get, "/v1/ns/upgrade/ops/explain", opExplain},
		row{put, "/v1/ns/upgrade/ops/accept-loss", opAcceptLoss},
		row{put, "/v1/ns/upgrade/ops/lead", opSetLead},
	)
	list = slices.Concat(list, upgradeOpsRows(), unsupportedRows(), accountRows(), oidcRows(), configRows(), rolloutRows(), targetRows())
	return append(list,
		row{get, "/v1/console/namespaces", opListNamespaces},
		row{post, "/v1/console/namespaces", opCreateNamespace},
		row{put, "/v1/console/namespaces", opUpdateNamespace},
		row{deleteAny, "/v1/console/namespaces", opRemoveNamespace},
		row{get, "/v1/console/health/liveness", opLiveness},
		row{get, "/v1/console/health/readiness", opReadiness},
		row{get, "/v1/console/server/state", opServerState},
		row{get, "/v1/console/server/announcement", opConsoleNotice},
		row{get, "/v1/console/server/guide", opConsoleNotice},
		row{get, "/v1/console/troubles", opShowProblems},
		row{get, "/v1/console/access", opShowAccess},
		row{get, "/v1/console/changes", opListChanges},
		row{get, "/v1/console/events", opListEvents},
		row{get, "/v1/console/figures", opListSamples},
		row{get, "/v1/console/figures/cluster", opClusterFigures},
		row{get, "/v1/console/namespaces/usage", opNamespaceUsage},
		row{get, "/v1/console/search", opSearch},
		row{post, "/v1/console/search", opSearch}, // the console sends what is typed for a content search too
		row{post, contentSearchPath, opSearchContent},
		row{get, "/v1/console/clients", opShowClients},
		row{get, "/v1/console/client", opShowClient},

		row{get, "/v1/core/cluster/nodes", opClusterNodes},
		row{get, "/v1/core/cluster/simple/nodes", opClusterSimpleNodes},
		row{get, "/v1/core/cluster/self", opClusterSelf},
		row{get, "/v1/core/cluster/health", opClusterHealth},
		row{get, "/v1/core/cluster/store", opStoreState},
		row{post, "/v1/core/cluster/server/leave", opRemoveMembers},
		row{get, "/v1/core/ops/idInfo", opIDInfo},
		row{put, "/v1/core/ops/log", opSetCoreLogLevel},
		row{get, "/v1/core/ops/actors", opListActors},
		row{get, "/v1/core/ops/actors/detail", opActorDetail},
		row{get, "/v1/core/ops/debug", opShowDebugReport},
		row{post, "/v1/core/ops/webhooks/test", opTestWebhooks},
		row{get, pprofPath + "/{profile}", opShowProfile},
		row{get, bridgePath, opShowBridge},
		row{put, bridgePath, opSetBridge},
		row{post, bridgePath + "/verify", opVerifyBridge},
		row{deleteAny, bridgePath, opStopBridge},
		row{get, contentsPath, opListContents},
		row{get, contentsPath + "/age", opContentsAge},
		row{post, contentsPath, opPutContent},

		row{get, "/v2/core/loader/current", opListClients},
		row{get, "/v2/core/loader/cluster", opClusterLoad},
		row{get, "/v2/core/loader/reloadCurrent", opReloadClients},
		row{get, "/v2/core/loader/reloadClient", opReloadClient},
		row{get, "/v2/core/loader/smartReloadCluster", opRebalanceClients},

		row{get, "/v1/openapi.yaml", opOpenAPI},
		row{get, "/actuator/health", opHealth},
		row{get, metricsPath, opPrometheus},
	)
}

// below prefixes the paths of rows.
func below(prefix string, rows []row) []row {
	for i := range rows {
		rows[i].path = prefix + rows[i].path
	}
	return rows
}
