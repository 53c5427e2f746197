package grpc

import (
	"fmt"
	"strings"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/grpc/grpcpb"
)

// Error codes in Nacos's responses.
const (
	codeInvalid        = 400
	codeForbidden      = 403
	codeNotFound       = 404
	codeServerError    = 500
	codeNotImplemented = 501
	codeMalformed      = 502
	codeOverloaded     = 503
	codeStarting       = 300
	codeUnregistered   = 301
	codeNoHandler      = 302

	codeTooManyPatterns = 50310
	codeTooManyMatches  = 50311
)

// Message types.
const (
	typeServerCheck         = "ServerCheckRequest"
	typeHealthCheck         = "HealthCheckRequest"
	typeSetup               = "ConnectionSetupRequest"
	typeSetupAck            = "SetupAckRequest"
	typeReset               = "ConnectResetRequest"
	typeResetResponse       = "ConnectResetResponse"
	typeDetection           = "ClientDetectionRequest"
	typeInstance            = "InstanceRequest"
	typeBatch               = "BatchInstanceRequest"
	typePersistent          = "PersistentInstanceRequest"
	typeQuery               = "ServiceQueryRequest"
	typeList                = "ServiceListRequest"
	typeSubscribe           = "SubscribeServiceRequest"
	typeNotify              = "NotifySubscriberRequest"
	typeConfigQuery         = "ConfigQueryRequest"
	typeConfigPublish       = "ConfigPublishRequest"
	typeConfigRemove        = "ConfigRemoveRequest"
	typeConfigListen        = "ConfigBatchListenRequest"
	typeConfigNotify        = "ConfigChangeNotifyRequest"
	typeConfigWatch         = "ConfigFuzzyWatchRequest"
	typeServiceWatch        = "NamingFuzzyWatchRequest"
	typeError               = "ErrorResponse"
	typeServerCheckResponse = "ServerCheckResponse"
	typeHealthCheckResponse = "HealthCheckResponse"
	typeInstanceResponse    = "InstanceResponse"
	typeBatchResponse       = "BatchInstanceResponse"
	typeQueryResponse       = "QueryServiceResponse"
	typeListResponse        = "ServiceListResponse"
	typeSubscribeResponse   = "SubscribeServiceResponse"

	typeConfigQueryResponse   = "ConfigQueryResponse"
	typeConfigPublishResponse = "ConfigPublishResponse"
	typeConfigRemoveResponse  = "ConfigRemoveResponse"
	typeConfigListenResponse  = "ConfigChangeBatchListenResponse"
	typeConfigWatchResponse   = "ConfigFuzzyWatchResponse"
	typeServiceWatchResponse  = "NamingFuzzyWatchResponse"
)

// request is the union of all request types. Unknown fields are ignored, as in Nacos.
type request struct {
	RequestID   string         `json:"requestId"`
	Headers     map[string]any `json:"headers"`
	Namespace   string         `json:"namespace"`
	ServiceName string         `json:"serviceName"`
	GroupName   string         `json:"groupName"`

	Type      string     `json:"type"`
	Instance  *instance  `json:"instance"`
	Instances []instance `json:"instances"`

	Cluster     string `json:"cluster"`
	HealthyOnly bool   `json:"healthyOnly"`
	PageNo      int    `json:"pageNo"`
	PageSize    int    `json:"pageSize"`
	Subscribe   bool   `json:"subscribe"`
	Clusters    string `json:"clusters"`

	configName
	Tag       string            `json:"tag"`
	Content   string            `json:"content"`
	CAS       string            `json:"casMd5"`
	Additions map[string]string `json:"additionMap"`
	Listen    bool              `json:"listen"`
	Listens   []struct {
		configName
		MD5 *string `json:"md5"`
	} `json:"configListenContexts"`

	Pattern      string   `json:"groupKeyPattern"`
	WatchType    string   `json:"watchType"`
	Initializing bool     `json:"initializing"`
	Received     []string `json:"receivedGroupKeys"`

	payloadHeaders map[string]string
	body           []byte
	caller         access.Caller
	user           string               // the authenticated user; empty if authentication is off
	accountID      string               // of user
	bearer         *auth.Bearer         // set if user presents a provider's token
	partlyDenied   bool                 // user may listen to only some of Listens
	actions        []audit.Action       // see [request.note]
	origin         events.OriginContext // the context of a write
}

// header returns a header of the payload or, failing that, of the body. As in Nacos, the case of
// its name does not matter.
func (r *request) header(name string) string {
	if value, ok := r.payloadHeaders[name]; ok {
		return value
	}
	for k, value := range r.payloadHeaders {
		if strings.EqualFold(k, name) {
			return value
		}
	}
	for k, value := range r.Headers {
		if s, ok := value.(string); ok && strings.EqualFold(k, name) {
			return s
		}
	}
	return ""
}

// instance is Nacos's Instance as clients send it.
type instance struct {
	ID          string            `json:"instanceId"`
	IP          string            `json:"ip"`
	Port        int               `json:"port"`
	Weight      *float64          `json:"weight"`  // default 1
	Healthy     *bool             `json:"healthy"` // default true
	Enabled     *bool             `json:"enabled"` // default true
	ClusterName string            `json:"clusterName"`
	Metadata    map[string]string `json:"metadata"`
}

// setupRequest is a ConnectionSetupRequest, in which a client describes itself.
type setupRequest struct {
	ClientVersion string            `json:"clientVersion"`
	Tenant        string            `json:"tenant"`
	Labels        map[string]string `json:"labels"`
	Abilities     any               `json:"abilityTable"` // if present, the client expects the server's
}

// ack is a client's response to a push. Some SDKs send success=false in it, so any response counts
// as proof of delivery.
type ack struct {
	RequestID string `json:"requestId"`
}

// decode unmarshals the JSON body of a payload. A body of null leaves into unchanged.
func decode(p *grpcpb.Payload, into any) error {
	body := p.GetBody().GetValue()
	if len(body) == 0 {
		return errdefs.Invalid("Invalid request")
	}
	if err := unmarshalLenient(body, into); err != nil {
		return fmt.Errorf("decode %s: %w", p.GetMetadata().GetType(), err)
	}
	return nil
}
