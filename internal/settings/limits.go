package settings

import (
	"fmt"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// maxLimit caps the limits in bytes. It stands in for Spring's -1, "unlimited".
const maxLimit = 256 << 20

// limits reads the limits on requests and connections. Nacos's settings only raise them: earlier
// releases ignored those, so a lower value would reject clients that work today.
func (r *reader) limits(c *Config) {
	c.HTTPMaxHeader = r.raised(512<<10, keyMaxHeader, "server.max-http-request-header-size")
	c.HTTPMaxBody = r.raised(2<<20, keyMaxBody, "server.tomcat.max-http-post-size", "server.max-http-post-size", "spring.servlet.multipart.max-file-size")
	c.MaxContent = r.raised(configs.MaxContent, keyMaxContent)
	c.GRPCMaxMessage = r.raised(r.int(keyGRPCMaxMessage, 10<<20, 1<<10, 1<<30), "nacos.remote.server.grpc.sdk.max-inbound-message-size")
	c.HTTPMaxConns = r.int(keyHTTPMaxConns, r.raised(20_000, keyTomcatMaxConns), 1, 1<<30)
	c.HTTPMaxPerIP = r.int(keyHTTPMaxPerIP, r.raised(10_000, keyTomcatMaxConns), 1, 1<<30)
	c.ConfigWatchPatterns, c.ConfigWatchMatches = r.int(keyConfigPatterns, 20, 1, 1<<30), r.int(keyConfigMatches, 500, 1, 1<<30)
	c.ServiceWatchPatterns, c.ServiceWatchMatches = r.int(keyServicePatterns, 20, 1, 1<<30), r.int(keyServiceMatches, 500, 1, 1<<30)
	c.MaxInstances = r.int(keyMaxInstances, 0, 0, 1<<30)
	if r.raised(naming.MaxMetadataBytes, keyMaxMetadata) > naming.MaxMetadataBytes {
		c.Warnings = append(c.Warnings, fmt.Sprintf("%s is too high: metadata is limited to %d bytes", keyMaxMetadata, naming.MaxMetadataBytes))
	}
}

// raised returns the greatest of floor and the sizes under keys.
func (r *reader) raised(floor int, keys ...string) int {
	for _, key := range keys {
		size := int64(maxLimit)
		if !strings.HasPrefix(r.string(key, ""), "-") {
			size = min(r.bytes(key, 0), maxLimit)
		}
		floor = max(floor, int(size))
	}
	return floor
}
