package http

import (
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// operation is something that a caller can do, whatever its path and API version. The request
// pipeline decides by these fields only, so every route to an operation gets the same checks.
type operation struct {
	area   area
	access accessLevel
	traits traits
	handle func(*request) error

	// service and configs return what the caller needs permission on; * is a wildcard. They default
	// to the key in the request's parameters. A list handler may filter its results further.
	service func(*request) naming.Key
	configs func(*request) []configs.Key

	variants []variant
}

// area is the kind of data that an operation needs. It decides when the operation is unavailable,
// and whether Java nodes may have to serve it.
type area uint8

const (
	coreArea area = iota // the state of this node; always available
	namingArea
	configArea
	namespaceArea
	accountArea
)

// accessLevel says who may use an operation. With authentication off, everyone may use clientWrite and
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

// traits are an operation's exceptions to the rules of its area and access level.
type traits uint32

const (
	contentBody traits = 1 << iota // the body has config content, and a higher limit
	backupBody                     // the body is a backup object, with the highest limit
	peerBody                       // the body is a Distro message

	audited        // in the audit log although it is a GET
	registration   // an application's own: see [audit.Routine]
	servedIsolated // the last known accounts are good enough on an isolated node
	calledByNodes  // Java nodes call it without logging in
	basicAuth      // accepts Basic credentials
	filtered       // lists only the configs that the caller may read, so permission on some of them is enough

	ungated      // skips the gate: it is needed most while a node does not serve yet
	neverBlocked // an operator's blocked URLs and status override do not apply
	// listsAll is not served to peers while this node starts: if it has just taken over another
	// node's address, a peer that syncs from it would treat every missing service as deleted.
	listsAll

	heartbeat      // a write that usually changes nothing
	critical       // never rejected for overload: clients would not retry it, or would do so in a loop, or doctor needs it
	configSearch   // critical if it is for MCP servers
	mirrored       // a read that Java nodes serve while this node's copy is stale
	probe          // a liveness or readiness probe
	absentIn142    // not served by a node that runs as Nacos 1.4.2
	unknownToJava  // rejected while Java nodes store its data
	exportsMetrics // see [Config].NoMetrics
	nactorOnly     // Nacos has no such route, so a client's mistake need not be a 500

	// While only management is protected, an operation without one of these needs a login.
	clientAPI  // applications call it, and Nacos 3 serves it without a login
	sdkAdmin   // some SDKs call it, but Nacos 3 counts it to its admin API
	sdkConsole // likewise, to its console API

	calledBySDKs = clientAPI | sdkAdmin | sdkConsole
)

// op declares an operation.
func op(a area, level accessLevel, handle func(*request) error) operation {
	return operation{area: a, access: level, handle: handle}
}

// is reports whether the operation has any of the traits.
func (o *operation) is(t traits) bool { return o.traits&t != 0 }

func (o operation) with(t traits) operation {
	o.traits |= t
	return o
}

func (o operation) onService(f func(*request) naming.Key) operation {
	o.service = f
	return o
}

func (o operation) onConfigs(f func(*request) []configs.Key) operation {
	o.configs = f
	return o
}

// by returns the operation with another handler, for an API version that responds differently.
func (o operation) by(handle func(*request) error) operation {
	o.handle = handle
	return o
}

// variant is an operation that Nacos serves under the method and path of another, and selects by a
// parameter. The other's area and body limit apply, since they are needed before the parameters.
type variant struct {
	param, value string
	operation
}

// or returns the operation as the default among variants.
func (o operation) or(variants ...variant) operation {
	o.variants = variants
	return o
}

// selectedBy returns the variant that a request selects, or o.
func (o *operation) selectedBy(r *request) *operation {
	for i := range o.variants {
		if v := &o.variants[i]; string(r.raw(v.param)) == v.value {
			return &v.operation
		}
	}
	return o
}
