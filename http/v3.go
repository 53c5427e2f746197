package http

import (
	"maps"
	"slices"

	"nactor/internal/errdefs"
)

// The v3 API of Nacos 3 has the envelope and the error codes of the v2 API. Its four groups are
// each served whole, because programs probe one route and then rely on the rest. Responses that
// differ from those of v1 and v2 are rendered in v3_*.go.

// apiGroup is a part of the v3 API that Nacos can protect separately.
type apiGroup uint8

const (
	clientGroup apiGroup = iota // also the v1 and v2 APIs, and /v3/auth
	adminGroup
	consoleGroup
)

func v3API(group apiGroup) *api {
	return &api{version: 3, group: group, enveloped: true,
		names: map[string]string{
			"tenant": "namespaceId", "namespace": "namespaceId", "namespaceShowName": "namespaceName",
			"group": "groupName", "config_tags": "configTags", "config_detail": "configDetail",
			"hasIpCount": "ignoreEmptyService", "keyword": "address",
		},
		codes: map[int]int{codeNoNamespace: codeNamespaceNotFound},
	}
}

// renaming returns the API with another name for a v1 parameter.
func (a api) renaming(param, name string) *api {
	a.names = maps.Clone(a.names)
	a.names[param] = name
	return &a
}

func v3Routes() []route {
	client, admin, console := v3API(clientGroup), v3API(adminGroup), v3API(consoleGroup)
	return slices.Concat(
		client.routes(below("/v3/client", v3ClientRows())),
		client.routes(below("/v3/auth", v3AuthRows())),
		client.bare().routes([]row{
			{post, "/v3/auth/user/login", opLogin},
			{get, "/actuator/health/liveness", opLiveness.by((*request).livenessStatus)},
			{get, "/actuator/health/readiness", opHealth},
		}),
		admin.routes(below("/v3/admin", slices.Concat(v3SharedRows(), v3AdminRows()))),
		console.routes(below("/v3/console", slices.Concat(v3SharedRows(), v3ConsoleRows()))),
		console.bare().routes([]row{{get, "/v3/console/server/state", opServerState.by((*request).serverStateV3)}}),
		console.renaming("tenant", "targetNamespaceId").routes([]row{{post, "/v3/console/cs/config/clone", opCloneConfigs.rejecting(codeBadParameter)}}),
		console.renaming("keyword", "keyword").routes([]row{{get, "/v3/console/core/cluster/nodes", opClusterNodes}}),
	)
}

func v3ClientRows() []row {
	return []row{
		{get, "/cs/config", opGetConfig.by((*request).getConfigV3)},
		{post, "/ns/instance", opRegisterInstance.by((*request).registerOrBeat).
			or(variant{"heartBeat", "true", opBeat.by((*request).beatV3)})},
		{deleteAny, "/ns/instance", opDeregisterInstance},
		{get, "/ns/instance/list", opListInstances.by((*request).listInstancesV3)},
	}
}

func v3AuthRows() []row {
	return []row{
		{post, "/user/admin", opCreateFirstAdmin.by((*request).createFirstAdminV3)},
		{post, "/user", opCreateUser},
		{put, "/user", opUpdateUser},
		{deleteAny, "/user", opRemoveUser},
		{get, "/user/list", opListUsers},
		{get, "/user/search", opSearchUsers},
		{post, "/role", opAddRole},
		{deleteAny, "/role", opRemoveRole},
		{get, "/role/list", opListRoles},
		{get, "/role/search", opSearchRoles},
		{post, "/permission", opAddPermission},
		{deleteAny, "/permission", opRemovePermission},
		{get, "/permission", opListPermissions.by((*request).hasPermissionV3)},
		{get, "/permission/list", opListPermissions},
	}
}

// v3SharedRows returns what the admin and the console API serve under the same paths.
func v3SharedRows() []row {
	return []row{
		{put, "/ns/instance", opUpdateInstance.rejecting(codeInstanceError)},
		{post, "/ns/service", opCreateService.rejecting(codeServiceExists)},
		{put, "/ns/service", opUpdateService.by((*request).updateServiceV2).rejecting(codeServiceNotFound)},
		{deleteAny, "/ns/service", opRemoveService.by((*request).removeServiceV2).rejecting(codeServiceNotEmpty)},
		{get, "/ns/service", opShowService.by((*request).showServiceV3)},
		{get, "/ns/service/list", opCatalogServices.by((*request).listServicesV3)},
		{get, "/ns/service/subscribers", opListSubscribers.by((*request).listSubscribersV3)},
		{get, "/ns/service/selector/types", opSelectorTypes},

		{post, "/cs/config", opPublishConfig.rejecting(codeBadParameter)},
		{deleteAny, "/cs/config", opRemoveConfig.rejecting(codeBadParameter)},
		{get, "/cs/config/list", opSearchConfigs.by((*request).searchConfigsV3)},
		{deleteAny, "/cs/config/beta", opStopBeta.by(ofBeta((*request).removeGrayV3))},
		{get, "/cs/config/listener", opConfigListeners.by((*request).configListenersV3)},
		{post, "/cs/config/import", opImportConfigs.rejecting(codeBadParameter)},
		{get, "/cs/history", opShowHistoryEntry.by((*request).showHistoryEntryV3)},
		{get, "/cs/history/previous", opShowPrevious.by((*request).showPreviousV3)},
		{get, "/cs/history/list", opListHistory.by((*request).listHistoryV3)},
		{get, "/cs/history/configs", opListConfigs.by((*request).listConfigsV3)},

		{get, "/core/namespace/list", opListNamespaces.by((*request).listNamespacesV3)},
		{get, "/core/namespace", opListNamespaces.by((*request).showNamespaceV3).rejecting(codeNamespaceNotFound)},
		{put, "/core/namespace", opUpdateNamespace},
		{deleteAny, "/core/namespace", opRemoveNamespace},

		{get, "/ai/mcp/list", opListMCPServers},
		{get, "/ai/mcp", opShowMCPServer},
		{post, "/ai/mcp", opWriteMCPServer},
		{put, "/ai/mcp", opWriteMCPServer},
		{deleteAny, "/ai/mcp", opRemoveMCPServer},
	}
}

func v3AdminRows() []row {
	const (
		noClientCaches = "not supported: this server does not query the caches of clients; " +
			"GET /v3/admin/cs/listener shows the MD5 that they have"
		noDerby     = "not supported: there is no Derby database; use nactor backup, restore and import"
		noGrayRules = "not supported: there are no tagv2 rules or named gray releases; " +
			"POST /v3/admin/cs/config with the header betaIps or the parameter tag"
	)
	return []row{
		{post, "/ns/instance", opRegisterInstance},
		{deleteAny, "/ns/instance", opDeregisterInstance},
		{put, "/ns/instance/partial", opPatchInstance},
		{get, "/ns/instance", opShowInstance.by((*request).showInstanceV3)},
		{get, "/ns/instance/list", opCatalogInstances.by((*request).catalogInstancesV3)},
		{put, "/ns/instance/metadata/batch", opPutMetadata},
		{deleteAny, "/ns/instance/metadata/batch", opRemoveMetadata},
		{put, "/ns/cluster", opUpdateCluster},
		{put, "/ns/health/instance", opSetHealth},
		{get, "/ns/health/checkers", opHealthCheckers},
		{get, "/ns/client/list", opListClientIDs},
		{get, "/ns/client", opShowNamingClient.by((*request).showClientV3)},
		{get, "/ns/client/publish/list", opListPublished.by((*request).listPublishedV3)},
		{get, "/ns/client/subscribe/list", opListSubscribed.by((*request).listSubscribedV3)},
		{get, "/ns/client/service/publisher/list", opListPublishers.by((*request).listPublishersV3)},
		{get, "/ns/client/service/subscriber/list", opListSubscribers.by((*request).listSubscriberClientsV3)},
		{get, "/ns/client/distro", opResponsibleForClient},
		{get, "/ns/ops/switches", opShowSwitches.by((*request).showSwitchesV3)},
		{put, "/ns/ops/switches", opSetSwitch.by((*request).setSwitchV3)},
		{get, "/ns/ops/metrics", opOperatorMetrics.by((*request).operatorMetricsV2)},
		{put, "/ns/ops/log", opSetLogLevel},

		{get, "/cs/config", opShowConfig.by((*request).showConfigV3)},
		{deleteAny, "/cs/config/batch", opRemoveConfigs.onConfigs((*request).batchConfigs).requiring("ids")},
		{put, "/cs/config/metadata", opPublishConfig.by((*request).updateConfigMetadata).rejecting(codeBadParameter)},
		{get, "/cs/config/beta", opShowBeta.by(ofBeta((*request).showGrayV3))},
		{get, "/cs/config/gray", opShowBeta.by(ofGrayName((*request).showGrayV3))},
		{deleteAny, "/cs/config/gray", opStopBeta.by(ofGrayName((*request).removeGrayV3))},
		{post, "/cs/config/gray", notServed(noGrayRules)},
		{get, "/cs/config/export", opExportConfigs},
		{post, "/cs/config/clone", opCloneConfigs.rejecting(codeBadParameter)},
		{get, "/cs/listener", opListenedConfigs.by((*request).listenedConfigsV3)},
		{get, "/cs/capacity", opShowCapacity},
		{post, "/cs/capacity", opSetCapacity},
		{get, "/cs/metrics/ip", notServed(noClientCaches)},
		{get, "/cs/metrics/cluster", notServed(noClientCaches)},
		{post, "/cs/ops/localCache", opSyncConfigs},
		{put, "/cs/ops/log", opSetCoreLogLevel.by((*request).setLogLevel)},
		{get, "/cs/ops/derby", notServed(noDerby)},
		{post, "/cs/ops/derby/import", notServed(noDerby)},

		{get, "/core/state", opServerState.by((*request).serverStateV3)},
		{get, "/core/state/liveness", opLiveness.by((*request).livenessV2)},
		{get, "/core/state/readiness", opReadiness.by((*request).readinessV2)},
		{post, "/core/namespace", opCreateNamespace.by(createNamespaceV3("namespaceId", codeBadNamespace)).requiring("namespaceId")},
		{get, "/core/namespace/check", opListNamespaces.by(namespaceExists("namespaceId", 1, 0))},
		{get, "/core/cluster/node/self", opClusterSelf},
		{get, "/core/cluster/node/list", opClusterNodes},
		{put, "/core/cluster/node/list", notServed(noMemberUpdates)},
		{put, "/core/cluster/lookup", notServed(noLookup)},
		{get, "/core/loader/current", opListClients},
		{get, "/core/loader/cluster", opClusterLoad.by((*request).clusterLoadV3)},
		{post, "/core/loader/reloadCurrent", opReloadClients},
		{post, "/core/loader/reloadClient", opReloadClient},
		{post, "/core/loader/smartReloadCluster", opRebalanceClients},
		{get, "/core/ops/ids", opIDInfo.by((*request).listIDs)},
		{put, "/core/ops/log", opSetCoreLogLevel.by((*request).setLogLevelV2)},
		{post, "/core/ops/raft", opRaftCommand},
		{get, "/core/plugin/list", notServed(noPlugins)},
		{get, "/core/plugin/detail", notServed(noPlugins)},
		{put, "/core/plugin/status", notServed(noPlugins)},
		{put, "/core/plugin/config", notServed(noPlugins)},
	}
}

func v3ConsoleRows() []row {
	return []row{
		{get, "/ns/instance/list", opCatalogInstances.by((*request).instancePageV3)},
		{deleteAny, "/ns/instance", op(namingArea, clientWrite, (*request).removePersistentV3)},
		{put, "/ns/service/cluster", opUpdateCluster},

		{get, "/cs/config", opShowConfig.by((*request).showConfigV3).nullIfNotFound()},
		{deleteAny, "/cs/config/batchDelete", opRemoveConfigs.onConfigs((*request).batchConfigs).requiring("ids")},
		{get, "/cs/config/searchDetail", opSearchConfigs.by((*request).searchConfigsV3)},
		{get, "/cs/config/beta", opShowBeta.by(ofBeta((*request).showGrayV3)).nullIfNotFound()},
		{get, "/cs/config/listener/ip", opListenedConfigs.by((*request).listenedConfigsV3)},
		{get, "/cs/config/export2", opExportConfigs},

		{post, "/core/namespace", opCreateNamespace.by(createNamespaceV3("customNamespaceId", codeBadParameter))},
		{get, "/core/namespace/exist", opListNamespaces.by(namespaceExists("customNamespaceId", true, false))},
		{get, "/health/liveness", opLiveness.by((*request).livenessV2)},
		{get, "/health/readiness", opReadiness.by((*request).readinessV2)},
		{get, "/server/announcement", opServerState.by(constant(""))},
		{get, "/server/guide", opServerState.by(constant(""))},
	}
}

// constant returns a handler that always responds with data.
func constant(data any) func(*request) error {
	return func(r *request) error { return r.marshal(data) }
}

// notServed returns an operation that is rejected with a reason.
func notServed(why string) operation {
	return op(coreArea, unsupported, func(r *request) error {
		r.logRefusal(why)
		r.notImplemented(why)
		return nil
	})
}

// requiring returns the operation with a parameter that must be present, but may be empty.
func (o operation) requiring(param string) operation {
	handle := o.handle
	return o.by(func(r *request) error {
		r.springString(param)
		if r.err != nil {
			return r.err
		}
		return handle(r)
	})
}

// nullIfNotFound returns the operation with a successful null in place of "not found".
func (o operation) nullIfNotFound() operation {
	handle := o.handle
	return o.by(func(r *request) error {
		if err := handle(r); errdefs.KindOf(err) != errdefs.KindNotFound {
			return err
		}
		return r.marshal(nil)
	})
}

// pageParams reads pageNo and pageSize.
func (r *request) pageParams() (no, size int) {
	if no, size = r.intOr("pageNo", 1), r.intOr("pageSize", 100); no <= 0 || size <= 0 {
		r.setErr(errdefs.Invalid("pageNo and pageSize must be greater than zero"))
	}
	return no, min(size, maxPageSize)
}

// respondItems responds with page no of a list of total items, converting each with render.
func respondItems[T, R any](r *request, items []T, total, no, size int, render func(T) R) error {
	if err := r.reservePage(len(items)); err != nil {
		return err
	}
	return r.marshal(struct {
		Total int `json:"totalCount"`
		No    int `json:"pageNumber"`
		Pages int `json:"pagesAvailable"`
		Items []R `json:"pageItems"`
	}{total, no, (total + size - 1) / size, mapSlice(items, render)})
}
