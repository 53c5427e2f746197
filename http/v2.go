package http

import (
	"bytes"
	"errors"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

// The v2 API of Nacos 2.2 to 2.5 offers the operations of the v1 API with other parameter names, a
// response envelope and error codes. The shared handlers are unaware of those differences. Handlers
// that only the v2 API has are in v2_*.go.

var v2API = &api{version: 2, names: v2Names, enveloped: true}

const configPathV2 = "/v2/cs/config"

// v2Routes returns the routes of the v2 API.
func v2Routes() []route {
	const (
		ns, cs, client = "/v2/ns", "/v2/cs", "/v2/ns/client"
		console, core  = "/v2/console", "/v2/core"
	)
	list := []row{
		{post, ns + "/instance", opRegisterInstance},
		{deleteAny, ns + "/instance", opDeregisterInstance},
		{put, ns + "/instance", opUpdateInstance.rejecting(codeInstanceError)},
		{get, ns + "/instance", opShowInstance.by((*request).showInstanceV2)},
		{get, ns + "/instance/list", opListInstances},
		{put, ns + "/instance/metadata/batch", opPutMetadata},
		{deleteAny, ns + "/instance/metadata/batch", opRemoveMetadata},

		{post, ns + "/service", opCreateService.rejecting(codeServiceExists)},
		{deleteAny, ns + "/service", opRemoveService.by((*request).removeServiceV2).rejecting(codeServiceNotEmpty)},
		{put, ns + "/service", opUpdateService.by((*request).updateServiceV2).rejecting(codeServiceNotFound)},
		{get, ns + "/service", opShowService.by((*request).showServiceV2)},
		{get, ns + "/service/list", opListServices.by((*request).listServicesV2)},

		{get, ns + "/catalog/instances", opCatalogInstances.by((*request).catalogInstancesV2)},
		{put, ns + "/health", opSetHealth},
		{put, ns + "/health/instance", opSetHealth},

		{get, client + "/list", opListClientIDs},
		{get, client, opShowNamingClient},
		{get, client + "/publish/list", opListPublished},
		{get, client + "/subscribe/list", opListSubscribed},
		{get, client + "/service/publisher/list", opListPublishers},
		{get, client + "/service/subscriber/list", opListSubscribers.by((*request).listSubscribersV2)},

		{get, configPathV2, opGetConfig},
		{post, configPathV2, opPublishConfig.rejecting(codeBadParameter)},
		{deleteAny, configPathV2, opRemoveConfig.rejecting(codeBadParameter)},
		{get, cs + "/history", opShowHistoryEntry.by((*request).showHistoryEntryV2)},
		{get, cs + "/history/detail", opShowChange},
		{get, cs + "/history/previous", opShowPrevious.by((*request).showPreviousV2)},
		{get, cs + "/history/list", opListHistory.by((*request).listHistoryV2)},
		{get, cs + "/history/configs", opListConfigs},

		{get, console + "/health/liveness", opLiveness.by((*request).livenessV2)},
		{get, console + "/health/readiness", opReadiness.by((*request).readinessV2)},
		{get, console + "/namespace/list", opListNamespaces.by((*request).listNamespacesV2)},
		{get, console + "/namespace", opListNamespaces.by((*request).showNamespaceV2).rejecting(codeNamespaceNotFound)},
		{post, console + "/namespace", opCreateNamespace.by((*request).createNamespaceV2).rejecting(codeBadNamespace)},
		{put, console + "/namespace", opUpdateNamespace},
		{deleteAny, console + "/namespace", opRemoveNamespace},

		{get, core + "/cluster/node/self", opClusterSelf},
		{get, core + "/cluster/node/self/health", opClusterHealth},
		{get, core + "/cluster/node/list", opClusterNodes},
	}
	for _, operator := range []string{ns + "/operator", ns + "/ops"} {
		list = append(list,
			row{get, operator + "/switches", opShowSwitches},
			row{put, operator + "/switches", opSetSwitch},
			row{get, operator + "/metrics", opOperatorMetrics.by((*request).operatorMetricsV2)},
		)
	}
	// These respond without an envelope, or with that of the core API.
	return append(v2API.routes(list), v2API.bare().routes([]row{
		{patch, ns + "/instance", opPatchInstance},
		{put, ns + "/instance/beat", opBeat},
		{get, ns + "/instance/statuses/{key}", opInstanceStatuses},
		{get, configPathV2 + "/searchDetail", opSearchConfigs},

		{get, core + "/ops/ids", opIDInfo.by((*request).listIDs)},
		{put, core + "/ops/log", opSetCoreLogLevel.by((*request).setLogLevelV2)},
		{post, core + "/ops/raft", opRaftCommand},
		{put, core + "/cluster/lookup", unsupportedOp(noLookup)},
		{put, core + "/cluster/node/list", unsupportedOp(noMemberUpdates)},
		{deleteAny, core + "/cluster/nodes", unsupportedOp("not supported: live nodes cannot be removed; POST /v1/core/cluster/server/leave removes dead ones")},
	})...)
}

// v2Names maps v1 parameter names, which the handlers use, to their v2 names. The v1 name is
// accepted if the v2 name is absent. Nacos ignores it, and so may publish to the wrong namespace.
var v2Names = map[string]string{
	"tenant":      "namespaceId",
	"config_tags": "configTags",

	"clusters": "clusterName",
	"clientIP": "ip",
	"udpPort":  "port",
	"keyword":  "address",

	"customNamespaceId": "namespaceId",
	"namespace":         "namespaceId",
	"namespaceShowName": "namespaceName",
}

// envelope is the prefix of a successful v2 response.
const envelope = `{"code":0,"message":"success","data":`

// Error codes of the v2 and v3 APIs. Each has a fixed message; the details go in the data field.
const (
	codeMissingParameter  = 10000
	codeAccessDenied      = 10001
	codeBadParameter      = 20002
	codeResourceNotFound  = 20004
	codeConflict          = 20005
	codeWeightError       = 21001
	codeMetadataError     = 21002
	codeInstanceNotFound  = 21003
	codeInstanceError     = 21004
	codeSelectorError     = 21006
	codeServiceExists     = 21007
	codeServiceNotFound   = 21008
	codeServiceNotEmpty   = 21009
	codeBadNamespace      = 22000
	codeNamespaceNotFound = 22001
	codeNamespaceExists   = 22002
	codeServerError       = 30000
)

var codeMessages = map[int]string{
	codeMissingParameter:  "parameter missing",
	codeBadParameter:      "parameter validate error",
	codeResourceNotFound:  "resource not found",
	codeConflict:          "resource conflict",
	codeWeightError:       "weight error",
	codeMetadataError:     "instance metadata error",
	codeInstanceNotFound:  "instance not found",
	codeInstanceError:     "instance error",
	codeSelectorError:     "selector error",
	codeServiceExists:     "service already exist",
	codeServiceNotFound:   "service not exist",
	codeServiceNotEmpty:   "service delete failure",
	codeBadNamespace:      "illegal namespace",
	codeNamespaceNotFound: "namespace not exist",
	codeNamespaceExists:   "namespace already exist",
	codeServerError:       "server error",
	50000:                 "MCP server not found",
	50001:                 "MCP server version not found",

	codeNoNamespace:  "namespace not exist",
	codeBadMetadata:  "Imported metadata is invalid",
	codeEmptyImport:  "Imported file data is empty",
	codeNoneSelected: "No configuration selected",
}

// rejecting returns the operation with a code attached to the errors with which it rejects a
// well-formed request.
func (o operation) rejecting(code int) operation {
	handle := o.handle
	return o.by(func(r *request) error {
		err := handle(r)
		if kind := errdefs.KindOf(err); r.err == nil && (kind == errdefs.KindRejected || kind == errdefs.KindNotFound) && !errors.As(err, new(codedError)) {
			return codedError{code, err}
		}
		return err
	})
}

// missing returns the error for a missing parameter. On the v1 API it returns the given v1 error.
func (r *request) missing(param string, v1 error) error {
	if !r.sinceV2() {
		return v1
	}
	if name := r.api.names[param]; name != "" {
		param = name
	}
	return r.onV3(errMissing("Required parameter '%s' is not present", param), errMissing("required parameter '%s' is missing", param))
}

// failV2 writes a v2 error response. The caller has set a default status.
func (r *request) failV2(err error) {
	code, kind := codeServerError, errdefs.KindOf(err)
	switch kind {
	case errdefs.KindRejected:
		r.SetStatusCode(fasthttp.StatusBadRequest)
	case errdefs.KindNotFound:
		r.SetStatusCode(fasthttp.StatusNotFound)
	}
	var c codedError
	switch {
	case errors.Is(err, configs.ErrStale):
		r.SetStatusCode(fasthttp.StatusInternalServerError)
		code = codeConflict
	case errors.As(err, &c):
		code = c.code
	case kind == errdefs.KindNotFound:
		code = codeResourceNotFound
	case kind == errdefs.KindInvalid || r.err != nil:
		code = codeBadParameter
	}
	b := wire.AppendString(append(r.begin(), `{"code":`+itoa(code)+`,"message":`...), codeMessages[code])
	b = wire.AppendString(append(b, `,"data":`...), printable(err.Error()))
	if code == codeMissingParameter && bytes.Contains(r.Path(), []byte("/v3/auth/")) { // Nacos leaves this error to Spring
		b = r.appendSpringFields(b)
	}
	r.json(append(b, '}'))
}
