package http

import (
	"errors"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// The v2 API of Nacos 2.2 to 2.5 offers the operations of the v1 API with other parameter names, a
// response envelope and error codes. The shared handlers are unaware of those differences. Handlers
// that only the v2 API has are in v2_*.go.

// isV2 reports whether a route belongs to the v2 API. The /v2/core/loader routes predate it.
func isV2(path string) bool {
	return strings.HasPrefix(path, "/v2/") && !strings.HasPrefix(path, "/v2/core/loader/")
}

const configPathV2 = "/v2/cs/config"

// v2Routes returns the routes of the v2 API. Each has the access level of its v1 equivalent.
func v2Routes() []route {
	const (
		get, post, put   = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
		patch, deleteAny = fasthttp.MethodPatch, fasthttp.MethodDelete
		ns, cs, client   = "/v2/ns", "/v2/cs", "/v2/ns/client"
		console, core    = "/v2/console", "/v2/core"
	)
	list := []route{
		{post, ns + "/instance", clientWrite, (*request).registerInstance},
		{deleteAny, ns + "/instance", clientWrite, (*request).deregisterInstance},
		{put, ns + "/instance", clientWrite, withRejectCode(codeInstanceError, (*request).updateInstance)},
		{get, ns + "/instance", clientRead, (*request).showInstanceV2},
		{get, ns + "/instance/list", clientRead, (*request).listInstances},
		{put, ns + "/instance/metadata/batch", clientWrite, (*request).putMetadata},
		{deleteAny, ns + "/instance/metadata/batch", clientWrite, (*request).removeMetadata},

		{post, ns + "/service", clientWrite, withRejectCode(codeServiceExists, (*request).createService)},
		{deleteAny, ns + "/service", clientWrite, withRejectCode(codeServiceNotEmpty, (*request).removeServiceV2)},
		{put, ns + "/service", clientWrite, withRejectCode(codeServiceNotFound, (*request).updateServiceV2)},
		{get, ns + "/service", clientRead, (*request).showServiceV2},
		{get, ns + "/service/list", clientList, (*request).listServicesV2},

		{get, ns + "/catalog/instances", clientRead, (*request).catalogInstancesV2},
		{put, ns + "/health", clientWrite, (*request).setHealth},
		{put, ns + "/health/instance", clientWrite, (*request).setHealth},

		{get, client + "/list", authenticated, (*request).listClientIDs},
		{get, client, authenticated, (*request).showClientV2},
		{get, client + "/publish/list", authenticated, (*request).listPublished},
		{get, client + "/subscribe/list", authenticated, (*request).listSubscribed},
		{get, client + "/service/publisher/list", clientRead, (*request).listPublishers},
		{get, client + "/service/subscriber/list", clientRead, (*request).listSubscribersV2},

		{get, configPathV2, configRead, (*request).getConfig},
		{post, configPathV2, configWrite, withRejectCode(codeBadParameter, (*request).publishConfig)},
		{deleteAny, configPathV2, configWrite, withRejectCode(codeBadParameter, (*request).removeConfig)},
		{get, cs + "/history", configRead, (*request).showHistoryEntryV2},
		{get, cs + "/history/detail", configRead, (*request).showChange},
		{get, cs + "/history/previous", configRead, (*request).showPreviousV2},
		{get, cs + "/history/list", configRead, (*request).listHistoryV2},
		dispatchRoute(get, cs+"/history/configs", nil),

		{get, console + "/health/liveness", public, (*request).livenessV2},
		{get, console + "/health/readiness", public, (*request).readinessV2},
		{get, console + "/namespace/list", authenticated, (*request).listNamespacesV2},
		{get, console + "/namespace", authenticated, withRejectCode(codeNamespaceNotFound, (*request).showNamespaceV2)},
		{post, console + "/namespace", admin, withRejectCode(codeBadNamespace, (*request).createNamespaceV2)},
		{put, console + "/namespace", admin, (*request).updateNamespace},
		{deleteAny, console + "/namespace", admin, (*request).removeNamespace},

		{get, core + "/cluster/node/self", authenticated, (*request).clusterSelf},
		{get, core + "/cluster/node/self/health", public, (*request).clusterHealth},
		{get, core + "/cluster/node/list", authenticated, (*request).clusterNodes},
	}
	for _, operator := range []string{ns + "/operator", ns + "/ops"} {
		list = append(list,
			route{get, operator + "/switches", authenticated, (*request).showSwitches},
			route{put, operator + "/switches", admin, (*request).setSwitch},
			route{get, operator + "/metrics", public, (*request).operatorMetricsV2},
		)
	}
	for i := range list {
		list[i].handle = enveloped(list[i].handle)
	}
	// These respond without an envelope, or with that of the core API.
	return append(list,
		route{patch, ns + "/instance", clientWrite, (*request).patchInstance},
		route{put, ns + "/instance/beat", clientWrite, (*request).beat},
		route{get, ns + "/instance/statuses/{key}", clientRead, (*request).instanceStatuses},
		dispatchRoute(get, configPathV2+"/searchDetail", nil),

		route{get, core + "/ops/ids", authenticated, (*request).listIDs},
		route{put, core + "/ops/log", admin, (*request).setLogLevelV2},
		route{post, core + "/ops/raft", unsupported, unsupportedOp(noCommands)},
		route{put, core + "/cluster/lookup", unsupported, unsupportedOp(noLookup)},
		route{put, core + "/cluster/node/list", unsupported, unsupportedOp("not supported: nodes exchange their member information by gossip")},
		route{deleteAny, core + "/cluster/nodes", unsupported, unsupportedOp("not supported: live nodes cannot be removed; POST /v1/core/cluster/server/leave removes dead ones")},
	)
}

// v2Operations returns the config lists of the v2 API, whose permission depends on the search
// parameters.
func v2Operations() []configOperation {
	const get = fasthttp.MethodGet
	return []configOperation{
		{get, configPathV2 + "/searchDetail", "", "", (*request).searchedConfigs, (*request).searchConfigs},
		{get, "/v2/cs/history/configs", "", "", (*request).searchedConfigs, (*request).listConfigs},
	}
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

// v2Name returns the name under which a v2 request passes a parameter.
func (r *request) v2Name(param string) string {
	if name := v2Names[param]; name != "" && r.hasExact(name) {
		return name
	}
	return param
}

// envelope is the prefix of a successful v2 response.
const envelope = `{"code":0,"message":"success","data":`

// enveloped wraps a handler's response in the envelope.
func enveloped(handle func(*request) error) func(*request) error {
	return func(r *request) error {
		r.enveloped = true
		err := handle(r)
		r.enveloped = r.enveloped && err == nil
		return err
	}
}

// Error codes of the v2 API. Each has a fixed message; the details go in the data field.
const (
	codeMissingParameter  = 10000
	codeBadParameter      = 20002
	codeResourceNotFound  = 20004
	codeConflict          = 20005
	codeWeightError       = 21001
	codeMetadataError     = 21002
	codeInstanceError     = 21004
	codeSelectorError     = 21006
	codeServiceExists     = 21007
	codeServiceNotFound   = 21008
	codeServiceNotEmpty   = 21009
	codeBadNamespace      = 22000
	codeNamespaceNotFound = 22001
	codeServerError       = 30000
)

var codeMessages = map[int]string{
	codeMissingParameter:  "parameter missing",
	codeBadParameter:      "parameter validate error",
	codeResourceNotFound:  "resource not found",
	codeConflict:          "resource conflict",
	codeWeightError:       "weight error",
	codeMetadataError:     "instance metadata error",
	codeInstanceError:     "instance error",
	codeSelectorError:     "selector error",
	codeServiceExists:     "service already exist",
	codeServiceNotFound:   "service not exist",
	codeServiceNotEmpty:   "service delete failure",
	codeBadNamespace:      "illegal namespace",
	codeNamespaceNotFound: "namespace not exist",
	codeServerError:       "server error",
}

// codedError is an error with a v2 error code.
type codedError struct {
	code int
	error
}

func (c codedError) Unwrap() error { return c.error }

// withCode attaches a code to err. It returns nil if err is nil.
func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return codedError{code, err}
}

// withRejectCode attaches a code to the errors with which handle rejects a well-formed request.
func withRejectCode(code int, handle func(*request) error) func(*request) error {
	return func(r *request) error {
		err := handle(r)
		if kind := naming.KindOf(err); r.err == nil && (kind == naming.KindRejected || kind == naming.KindNotFound) && !errors.As(err, new(codedError)) {
			return codedError{code, err}
		}
		return err
	}
}

// missing returns the error for a missing parameter. On the v1 API it returns the given v1 error.
func (r *request) missing(param string, v1 error) error {
	if !r.v2 {
		return v1
	}
	if name := v2Names[param]; name != "" {
		param = name
	}
	return codedError{codeMissingParameter, naming.Invalid("required parameter '%s' is missing", param)}
}

// failV2 writes a v2 error response. The caller has set a default status.
func (r *request) failV2(err error) {
	code, kind := codeServerError, naming.KindOf(err)
	switch kind {
	case naming.KindRejected:
		r.SetStatusCode(fasthttp.StatusBadRequest)
	case naming.KindNotFound:
		r.SetStatusCode(fasthttp.StatusNotFound)
	}
	var c codedError
	switch {
	case errors.Is(err, configs.ErrStale):
		r.SetStatusCode(fasthttp.StatusInternalServerError)
		code = codeConflict
	case errors.As(err, &c):
		code = c.code
	case kind == naming.KindNotFound:
		code = codeResourceNotFound
	case kind == naming.KindInvalid || r.err != nil:
		code = codeBadParameter
	}
	b := wire.AppendString(append(r.begin(), `{"code":`+itoa(code)+`,"message":`...), codeMessages[code])
	b = wire.AppendString(append(b, `,"data":`...), printable(err.Error()))
	r.json(append(b, '}'))
}
