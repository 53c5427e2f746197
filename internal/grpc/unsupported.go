package grpc

import (
	"context"
	"regexp"
	"strings"

	"nactor/internal/errdefs"
)

var unsupportedRequest = regexp.MustCompile(`^[A-Za-z]{0,40}(Mcp|Agent|Prompt|Skill|Lock)[A-Za-z]{0,40}Request$`)

// refuse rejects a request that has no handler. For a module that is lacking it uses the response type
// that the SDK expects: after an ErrorResponse the Java SDK drops its connection, and blames that.
func (s *Server) refuse(ctx context.Context, t *transport, kind string) *message {
	if !unsupportedRequest.MatchString(kind) {
		return errorReply("", codeNoHandler, "RequestHandler Not Found")
	}
	why := errdefs.NoAIRegistry
	if strings.Contains(kind, "Lock") {
		why = errdefs.NoLocks
	} else if isMCP(kind) {
		why = errdefs.NoMCPInFunctionMode
	}
	if c := t.awaitClient(ctx); c != nil { // a request can overtake the setup
		c.logUnsupported(why)
	}
	responseType := strings.TrimSuffix(strings.TrimPrefix(kind, "Batch"), "Request") + "Response"
	return reply(responseType, response{ErrorCode: codeNotImplemented, Message: why})
}

// logUnsupported names a client that uses a module which this server lacks, once.
func (c *client) logUnsupported(why string) {
	if c.server.refused.First(c.transport.remoteIP + " " + c.app + " " + why) {
		c.server.cfg.Logger.Warn("refused a client", "from", c.transport.remoteIP, "app", c.app, "client", c.version, "reason", why)
	}
}
