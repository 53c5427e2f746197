//go:build (ci || full) && linux

package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"nactor/test/harness/loadtest"
)

// api extends the load's endpoint with the operator API.
type api struct{ *loadtest.Endpoint }

// transport returns a net/http transport that connects through dial.
func transport(dial func(string) (net.Conn, error)) *http.Transport {
	return &http.Transport{DialContext: func(_ context.Context, _, addr string) (net.Conn, error) { return dial(addr) }}
}

type member struct {
	Address, State string
	ExtendInfo     struct {
		Version        string
		ReadyToUpgrade *bool // nil if absent
	}
}

// members returns the node's member list.
func (e api) members() ([]member, error) {
	var v struct{ Data []member }
	err := e.Get("/v1/core/cluster/nodes", &v)
	return v.Data, err
}

type actor struct {
	Identity, Node       string
	V2Instances, Handled int
}

// actor returns the details of a service's grain.
func (e api) actor(service int) (actor, error) {
	var v struct{ Data actor }
	err := e.Get("/v1/core/ops/actors/detail?identity="+url.QueryEscape(e.Variety.Key(service).String()), &v)
	return v.Data, err
}

// actors returns the service grains of all nodes.
func (e api) actors(limit int) ([]actor, error) {
	var out []actor
	for page := 1; len(out) < limit; page++ {
		var v struct{ Data struct{ Actors []actor } }
		if err := e.Get(fmt.Sprintf("/v1/core/ops/actors?kind=service&pageNo=%d&pageSize=500", page), &v); err != nil {
			return nil, err
		}
		if len(v.Data.Actors) == 0 {
			break
		}
		out = append(out, v.Data.Actors...)
	}
	return out, nil
}

// post sends a form, and decodes the JSON response into v.
func (e api) post(path string, form url.Values, v any) error {
	return e.Do(http.MethodPost, path, []byte(form.Encode()), loadtest.WriteTimeout, func(body []byte) error { return json.Unmarshal(body, v) })
}
