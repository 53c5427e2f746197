package http

import (
	"slices"

	"github.com/valyala/fasthttp"
)

// The methods of the route tables.
const (
	get, post, put   = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
	patch, deleteAny = fasthttp.MethodPatch, fasthttp.MethodDelete
)

// row binds an operation to a method and a path below the context path. Each path is also served
// with a trailing slash.
type row struct {
	method, path string
	operation
}

// api is a version of the HTTP API: what its routes have in common.
type api struct {
	version   int
	names     map[string]string // its names for the v1 parameters, which the handlers use
	codes     map[int]int       // its error codes for those of the v1 API
	group     apiGroup
	enveloped bool // successful responses are wrapped in [envelope]
}

// route is a row of an API's table.
type route struct {
	row
	api *api
}

// routes returns the routes for rows of a's table.
func (a *api) routes(rows []row) []route {
	list := make([]route, len(rows))
	for i, row := range rows {
		if a.group != clientGroup { // it is protected as a whole
			row.traits &^= calledBySDKs
		}
		list[i] = route{row, a}
	}
	return list
}

// bare returns the API without its envelope.
func (a api) bare() *api {
	a.enveloped = false
	return &a
}

// routes returns all routes.
func routes() []route { return slices.Concat(v1API.routes(v1Rows()), v2Routes(), v3Routes()) }

// below prefixes the paths of rows.
func below(prefix string, rows []row) []row {
	for i := range rows {
		rows[i].path = prefix + rows[i].path
	}
	return rows
}
