package http

import (
	"errors"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// The API v2 of Nacos 2.2 to 2.5 is another front before what the API v1 does: its parameters have
// other names, its answers an envelope, its errors codes. Handlers that both share know of none of
// that; what only the API v2 has is in the files v2_….go.

// isV2 reports whether a route is one of the API v2. The operations on connections are older than that.
func isV2(path string) bool {
	return strings.HasPrefix(path, "/v2/") && !strings.HasPrefix(path, "/v2/core/loader/")
}

const configPathV2 = "/v2/cs/config"

// apiV2 returns the routes of the API v2, each with the rights of the one of the API v1 that does the same.
func apiV2() []route {
	const (
		get, post, put   = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
		patch, deleteAny = fasthttp.MethodPatch, fasthttp.MethodDelete
		ns, cs, client   = "/v2/ns", "/v2/cs", "/v2/ns/client"
		console, core    = "/v2/console", "/v2/core"
	)
	list := []route{
		{post, ns + "/instance", clientWrite, (*request).registerInstance},
		{deleteAny, ns + "/instance", clientWrite, (*request).deregisterInstance},
		{put, ns + "/instance", clientWrite, refusing(instanceError, (*request).updateInstance)},
		{get, ns + "/instance", clientRead, (*request).showInstanceV2},
		{get, ns + "/instance/list", clientRead, (*request).listInstances},
		{put, ns + "/instance/metadata/batch", clientWrite, (*request).putMetadata},
		{deleteAny, ns + "/instance/metadata/batch", clientWrite, (*request).removeMetadata},

		{post, ns + "/service", clientWrite, refusing(serviceExists, (*request).createService)},
		{deleteAny, ns + "/service", clientWrite, refusing(serviceNotEmpty, (*request).removeServiceV2)},
		{put, ns + "/service", clientWrite, refusing(noService, (*request).updateServiceV2)},
		{get, ns + "/service", clientRead, (*request).showServiceV2},
		{get, ns + "/service/list", clientList, (*request).listServicesV2},

		{get, ns + "/catalog/instances", clientRead, (*request).catalogInstancesV2},
		{put, ns + "/health", clientWrite, (*request).setHealth},
		{put, ns + "/health/instance", clientWrite, (*request).setHealth},

		{get, client + "/list", signedIn, (*request).listParties},
		{get, client, signedIn, (*request).showParty},
		{get, client + "/publish/list", signedIn, (*request).listPublished},
		{get, client + "/subscribe/list", signedIn, (*request).listSubscribed},
		{get, client + "/service/publisher/list", clientRead, (*request).listPublishers},
		{get, client + "/service/subscriber/list", clientRead, (*request).listSubscribersV2},

		{get, configPathV2, configRead, (*request).getConfig},
		{post, configPathV2, configWrite, refusing(badParameter, (*request).publishConfig)},
		{deleteAny, configPathV2, configWrite, refusing(badParameter, (*request).removeConfig)},
		{get, cs + "/history", configRead, (*request).showPastV2},
		{get, cs + "/history/detail", configRead, (*request).showChange},
		{get, cs + "/history/previous", configRead, (*request).showPreviousV2},
		{get, cs + "/history/list", configRead, (*request).listHistoryV2},
		byForm(get, cs+"/history/configs", nil),

		{get, console + "/health/liveness", public, (*request).livenessV2},
		{get, console + "/health/readiness", public, (*request).readinessV2},
		{get, console + "/namespace/list", signedIn, (*request).listNamespacesV2},
		{get, console + "/namespace", signedIn, refusing(unknownNamespace, (*request).showNamespaceV2)},
		{post, console + "/namespace", admin, refusing(badNamespace, (*request).createNamespaceV2)},
		{put, console + "/namespace", admin, (*request).updateNamespace},
		{deleteAny, console + "/namespace", admin, (*request).removeNamespace},

		{get, core + "/cluster/node/self", signedIn, (*request).clusterSelf},
		{get, core + "/cluster/node/self/health", public, (*request).clusterHealth},
		{get, core + "/cluster/node/list", signedIn, (*request).clusterNodes},
	}
	for _, operator := range []string{ns + "/operator", ns + "/ops"} {
		list = append(list,
			route{get, operator + "/switches", signedIn, (*request).showSwitches},
			route{put, operator + "/switches", admin, (*request).setSwitch},
			route{get, operator + "/metrics", public, (*request).operatorMetricsV2},
		)
	}
	for i := range list {
		list[i].handle = enveloped(list[i].handle)
	}
	// These answer without the envelope, or in that of the core API.
	return append(list,
		route{patch, ns + "/instance", clientWrite, (*request).patchInstance},
		route{put, ns + "/instance/beat", clientWrite, (*request).beat},
		route{get, ns + "/instance/statuses/{key}", clientRead, (*request).instanceStatuses},
		byForm(get, configPathV2+"/searchDetail", nil),

		route{get, core + "/ops/ids", signedIn, (*request).listIDs},
		route{put, core + "/ops/log", admin, (*request).setLogLevelV2},
		route{post, core + "/ops/raft", refused, notHere(noCommands)},
		route{put, core + "/cluster/lookup", refused, notHere(noLookup)},
		route{put, core + "/cluster/node/list", refused, notHere("the nodes tell each other who they are; there is nothing to report")},
		route{deleteAny, core + "/cluster/nodes", refused, notHere("nodes that live stay members; POST /v1/core/cluster/server/leave removes dead ones")},
	)
}

// v2Forms are the lists of configurations in the API v2: the right that they need depends on what is searched for.
func v2Forms() []form {
	const get = fasthttp.MethodGet
	return []form{
		{get, configPathV2 + "/searchDetail", "", "", (*request).searchedConfigs, (*request).searchConfigs},
		{get, "/v2/cs/history/configs", "", "", (*request).searchedConfigs, (*request).listConfigs},
	}
}

// v2Names are parameters that the API v2 calls otherwise. The handlers know those of the API v1, which count
// where a request has no other: Nacos passes over them, and publishes in another namespace than was meant.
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

// called returns the name by which a request of the API v2 gives a parameter.
func (r *request) called(param string) string {
	if name := v2Names[param]; name != "" && r.holds(name) {
		return name
	}
	return param
}

// envelope is how an answer of the API v2 begins.
const envelope = `{"code":0,"message":"success","data":`

// enveloped has what a handler answers put into the envelope.
func enveloped(handle func(*request) error) func(*request) error {
	return func(r *request) error {
		r.enveloped = true
		err := handle(r)
		r.enveloped = r.enveloped && err == nil
		return err
	}
}

// Codes of errors, with their messages. What is wrong in particular is in the data.
const (
	missingParameter = 10000
	badParameter     = 20002
	noResource       = 20004
	conflict         = 20005
	weightError      = 21001
	metadataError    = 21002
	instanceError    = 21004
	selectorError    = 21006
	serviceExists    = 21007
	noService        = 21008
	serviceNotEmpty  = 21009
	badNamespace     = 22000
	unknownNamespace = 22001
	serverError      = 30000
)

var codeMessages = map[int]string{
	missingParameter: "parameter missing",
	badParameter:     "parameter validate error",
	noResource:       "resource not found",
	conflict:         "resource conflict",
	weightError:      "weight error",
	metadataError:    "instance metadata error",
	instanceError:    "instance error",
	selectorError:    "selector error",
	serviceExists:    "service already exist",
	noService:        "service not exist",
	serviceNotEmpty:  "service delete failure",
	badNamespace:     "illegal namespace",
	unknownNamespace: "namespace not exist",
	serverError:      "server error",
}

// coded is an error with its code.
type coded struct {
	code int
	error
}

func (c coded) Unwrap() error { return c.error }

// withCode gives a code to an error, if there is one.
func withCode(code int, err error) error {
	if err == nil {
		return nil
	}
	return coded{code, err}
}

// refusing gives a code to what the rules refuse of a request that is well formed.
func refusing(code int, handle func(*request) error) func(*request) error {
	return func(r *request) error {
		err := handle(r)
		if kind := naming.KindOf(err); r.err == nil && (kind == naming.KindRejected || kind == naming.KindNotFound) && !errors.As(err, new(coded)) {
			return coded{code, err}
		}
		return err
	}
}

// missing returns the error for a parameter that is not there: in the API v1 the one given.
func (r *request) missing(param string, v1 error) error {
	if !r.v2 {
		return v1
	}
	if name := v2Names[param]; name != "" {
		param = name
	}
	return coded{missingParameter, naming.Invalid("required parameter '%s' is missing", param)}
}

// failV2 answers an error, whose status is set.
func (r *request) failV2(err error) {
	code, kind := serverError, naming.KindOf(err)
	switch kind {
	case naming.KindRejected:
		r.SetStatusCode(fasthttp.StatusBadRequest)
	case naming.KindNotFound:
		r.SetStatusCode(fasthttp.StatusNotFound)
	}
	var c coded
	switch {
	case errors.Is(err, configs.ErrStale):
		r.SetStatusCode(fasthttp.StatusInternalServerError)
		code = conflict
	case errors.As(err, &c):
		code = c.code
	case kind == naming.KindNotFound:
		code = noResource
	case kind == naming.KindInvalid || r.err != nil:
		code = badParameter
	}
	b := wire.AppendString(append(r.begin(), `{"code":`+itoa(code)+`,"message":`...), codeMessages[code])
	b = wire.AppendString(append(b, `,"data":`...), printable(err.Error()))
	r.json(append(b, '}'))
}
