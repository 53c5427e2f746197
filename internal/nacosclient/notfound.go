package nacosclient

import (
	"errors"
	"net/http"
	"regexp"
	"strings"

	"nactor/internal/naming"
)

// A 404 proves nothing: proxies send it too, and so does a Nacos for an API that it has dropped.
// Something counts as absent only if Nacos says so in its own words, about that very thing.

const (
	codeNotFound      = 20004 // in the v2 and v3 APIs
	grpcCodeNotFound  = 300   // also used for "Server is starting"
	configNotFoundMsg = "config data not exist"
)

func isStatusError(err error) bool {
	_, ok := errors.AsType[*StatusError](err)
	return ok
}

// Denied reports whether an HTTP request was rejected as unauthorized or forbidden.
func Denied(err error) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden)
}

// NoSuchAPI reports whether a response may mean that the server does not have the requested API.
func NoSuchAPI(err error) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && (e.Status == http.StatusNotFound || e.Status == http.StatusGone || e.Status == http.StatusNotImplemented)
}

// resourceNotFound reports whether the v2 or v3 API says that the requested object does not exist.
func resourceNotFound(err error) bool {
	e, ok := errors.AsType[*StatusError](err)
	return ok && e.Code == codeNotFound && (e.Status == http.StatusNotFound || e.Status == codeNotFound)
}

// configNotFound reports whether a client API says that the requested config does not exist.
func configNotFound(err error) bool {
	if e, ok := errors.AsType[*StatusError](err); ok {
		return e.Status == http.StatusNotFound && e.Reason == configNotFoundMsg
	}
	e, ok := errors.AsType[*responseError](err)
	return ok && e.code == grpcCodeNotFound && e.message == configNotFoundMsg
}

var notFoundPattern = regexp.MustCompile(`\b(service|cluster) (.+?) is not found!|\bservice not found, namespace: .*, serviceName: (.+)`)

// ServiceNotFound reports whether the catalog API says that a service, or the requested cluster of
// it, does not exist. The status depends on the version, but the message does not.
func ServiceNotFound(err error, key naming.Key) bool {
	e, ok := errors.AsType[*StatusError](err)
	if !ok || e.Status != http.StatusNotFound && e.Status != http.StatusBadRequest && e.Status != http.StatusInternalServerError {
		return false
	}
	m := notFoundPattern.FindStringSubmatch(e.Reason)
	return m != nil && (m[1] == "cluster" || strings.HasSuffix(m[2]+m[3], key.Name))
}
