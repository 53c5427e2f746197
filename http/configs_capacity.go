package http

import (
	"context"

	"github.com/valyala/fasthttp"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// shownCapacity is what Nacos shows of the limits of a group or a namespace: its defaults where nobody
// has said anything, although neither it nor this server obeys them.
type shownCapacity struct {
	ID           *string `json:"id"`
	Quota        int     `json:"quota"`
	Usage        int     `json:"usage"`
	MaxSize      int     `json:"maxSize"`
	MaxAggrCount int     `json:"maxAggrCount"`
	MaxAggrSize  int     `json:"maxAggrSize"`
	Created      *string `json:"gmtCreate"`
	Modified     *string `json:"gmtModified"`
	Group        *string `json:"group,omitempty"`
	Tenant       *string `json:"tenant,omitempty"`
}

// scope returns whose limits a request is about: a group, which may be empty for everything, or a
// namespace. fault says what is wrong, in the envelope of the API.
func (r *request) scope() (s configs.Scope, fault string) {
	group, tenant := r.given("group"), r.given("tenant")
	switch {
	case group == nil && tenant == nil:
		return s, "The parameter group and tenant cannot be empty at the same time"
	case group != nil:
		return configs.Scope{Group: *group}, ""
	case configs.Namespace(*tenant) == "":
		return s, "tenant cannot be an empty string"
	}
	return configs.Scope{Namespace: *tenant}, ""
}

func (r *request) showCapacity() error {
	scope, fault := r.scope()
	if r.err != nil {
		return r.err
	}
	if fault != "" {
		r.SetStatusCode(fasthttp.StatusBadRequest)
		return r.told(fasthttp.StatusBadRequest, fault, nil)
	}
	c, used, err := r.s.cfg.Configs.Capacity(scope)
	if err != nil {
		return err
	}
	quota := 200
	out := shownCapacity{Usage: used, MaxSize: or(c.MaxSize, 100<<10), MaxAggrCount: or(c.MaxAggrCount, 10_000), MaxAggrSize: or(c.MaxAggrSize, 1024)}
	switch {
	case scope.Namespace != "":
		out.Tenant = &scope.Namespace
	default:
		out.Group = &scope.Group
		if scope.Group == "" {
			quota = configs.MaxConfigs
		}
	}
	out.Quota = or(c.Quota, quota)
	return r.result(out)
}

func (r *request) setCapacity() error {
	scope, fault := r.scope()
	params := [...]string{"quota", "maxSize", "maxAggrCount", "maxAggrSize"}
	given := map[int]int{} // by position in params; the others stay
	for i, param := range params {
		if len(r.optional(param)) > 0 {
			if given[i] = r.springInt(param); given[i] < 0 {
				r.fault(naming.Invalid("%s must not be negative", param))
			}
		}
	}
	if r.err != nil {
		return r.err
	}
	if fault == "" && len(given) == 0 {
		fault = "The parameters quota, maxSize, maxAggrCount, maxAggrSize cannot be empty at the same time"
	}
	if fault != "" {
		r.SetStatusCode(fasthttp.StatusBadRequest)
		return r.told(fasthttp.StatusBadRequest, fault, false)
	}
	if err := r.s.cfg.Configs.UpdateCapacity(context.Background(), scope, func(c *configs.Capacity) {
		fields := [len(params)]*int{&c.Quota, &c.MaxSize, &c.MaxAggrCount, &c.MaxAggrSize}
		for i, value := range given {
			*fields[i] = value
		}
	}); err != nil {
		return err
	}
	what := "group to " + scope.Group
	if scope.Namespace != "" {
		what = "tenant to " + scope.Namespace
	}
	return r.told(fasthttp.StatusOK, "successfully updated the capacity information configuration of "+what, true)
}
