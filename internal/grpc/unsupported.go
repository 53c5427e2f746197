package grpc

import (
	"regexp"
	"strings"

	"nactor/internal/errdefs"
)

// unsupportedModules has the refusal for each module of the SDKs that this server lacks. An SDK opens
// a connection for each module, and a label names it.
var unsupportedModules = map[string]string{"ai": errdefs.NoAIRegistry, "lock": errdefs.NoLocks}

var unsupportedRequest = regexp.MustCompile(`^[A-Za-z]{0,40}(Mcp|Agent|Prompt|Skill|Lock)[A-Za-z]{0,40}Request$`)

// refuse rejects a request that has no handler. For a module that is lacking it uses the response type
// that the SDK expects: after an ErrorResponse the Java SDK drops its connection, and blames that.
func (s *Server) refuse(t *transport, kind string) *message {
	if !unsupportedRequest.MatchString(kind) {
		return errorReply("", codeNoHandler, "RequestHandler Not Found")
	}
	module := "ai"
	if strings.Contains(kind, "Lock") {
		module = "lock"
	}
	if c := t.client.Load(); c != nil {
		c.logUnsupported(module)
	}
	responseType := strings.TrimSuffix(strings.TrimPrefix(kind, "Batch"), "Request") + "Response"
	return reply(responseType, response{ErrorCode: codeNotImplemented, Message: unsupportedModules[module]})
}

// logUnsupported names a client that uses a module which this server lacks, once.
func (c *client) logUnsupported(module string) {
	if why := unsupportedModules[module]; why != "" && c.server.refused.First(c.transport.remoteIP+" "+c.app+" "+module) {
		c.server.cfg.Logger.Warn("refused a client", "from", c.transport.remoteIP, "app", c.app, "client", c.version, "reason", why)
	}
}
