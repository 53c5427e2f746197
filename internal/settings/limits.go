package settings

import (
	"strings"

	"nactor/internal/naming"
)

// maxLimit caps the limits in bytes. It stands in for Spring's -1, "unlimited".
const maxLimit = 256 << 20

// limits reads the limits on requests and connections. Nacos's settings only raise them.
func (r *reader) limits(c *Config) {
	c.HTTPMaxHeader = r.raisedDefault(keyMaxHeader, "server.max-http-request-header-size")
	c.HTTPMaxBody = r.raisedDefault(keyMaxBody,
		"server.tomcat.max-http-post-size", "server.max-http-post-size", "spring.servlet.multipart.max-file-size")
	c.MaxContent = r.raisedDefault(keyMaxContent)
	maxMessage := read(r, keyGRPCMaxMessage, integer(1<<10, 1<<30))
	c.GRPCMaxMessage = r.raised(maxMessage, "nacos.remote.server.grpc.sdk.max-inbound-message-size")
	c.HTTPMaxConns = r.connections(keyHTTPMaxConns)
	c.HTTPMaxPerIP = r.connections(keyHTTPMaxPerIP)
	c.HTTPMaxSet = c.HTTPMaxConns != defaultOf(keyHTTPMaxConns, integer(1, maxCount))
	c.GRPCMaxSet = read(r, keyGRPCMaxClients, integer(0, maxCount)) != defaultOf(keyGRPCMaxClients, integer(0, maxCount))
	const keyMaxMetadata = "nacos.naming.service.metadata.length"
	if r.raised(naming.MaxMetadataBytes, keyMaxMetadata) > naming.MaxMetadataBytes {
		c.warn("%s is too high: metadata is limited to %d bytes", keyMaxMetadata, naming.MaxMetadataBytes)
	}
}

// connections reads a limit on HTTP connections, whose default Tomcat's limit raises.
func (r *reader) connections(key string) int {
	count := integer(1, maxCount)
	return readOr(r, key, count, r.raised(defaultOf(key, count), keyTomcatMaxConns))
}

// raisedDefault returns the greatest of the default of key and the sizes under key and its aliases.
func (r *reader) raisedDefault(key string, aliases ...string) int {
	return r.raised(int(defaultOf(key, size)), append([]string{key}, aliases...)...)
}

// raised returns the greatest of floor and the sizes under keys.
func (r *reader) raised(floor int, keys ...string) int {
	for _, key := range keys {
		limit := int64(maxLimit)
		if !strings.HasPrefix(r.string(key), "-") {
			limit = min(readOr(r, key, size, 0), maxLimit)
		}
		floor = max(floor, int(limit))
	}
	return floor
}
