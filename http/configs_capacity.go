package http

import (
	"cmp"
	"context"

	"github.com/valyala/fasthttp"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

const capacityPath = "/v1/cs/capacity"

var (
	opShowCapacity = op(configArea, configRead, (*request).showCapacity).onConfigs((*request).countedConfigs)
	opSetCapacity  = op(configArea, admin, (*request).setCapacity)
)

func capacityRows() []row {
	return []row{
		{get, capacityPath, opShowCapacity},
		{post, capacityPath, opSetCapacity},
	}
}

// capacityResponse holds the limits of a group or namespace. Limits that are not set show Nacos's
// defaults, although neither Nacos nor this server enforces those.
type capacityResponse struct {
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
	GroupV3      *string `json:"groupName,omitempty"`
	TenantV3     *string `json:"namespaceId,omitempty"`
}

// capacityScope reads the scope of a capacity request: a group ("" for the whole cluster) or a
// namespace. If the parameters are invalid, problem is the message for the response envelope.
func (r *request) capacityScope() (s configs.Scope, problem string) {
	group, tenant := r.paramOrNil("group"), r.paramOrNil("tenant")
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

// countedConfigs returns the configs that the figures of a capacity request count.
func (r *request) countedConfigs() []configs.Key {
	scope, problem := r.capacityScope()
	switch {
	case problem != "":
		return nil // the handler reports it
	case scope == configs.Scope{}:
		return keyPattern("*", "", "")
	}
	return keyPattern(scope.Namespace, scope.Group, "")
}

// configCount returns the number of configs in a namespace that the caller may read.
func (r *request) configCount(namespace string) int {
	all := keyPattern(namespace, "", "")[0]
	switch {
	case r.allowsConfig(auth.Read, all):
		return r.s.cfg.Configs.Count(namespace)
	case !r.caller.CanList(auth.ConfigResource(all)):
		return 0
	}
	return len(r.findReadable(configs.Search{Namespace: namespace}))
}

func (r *request) showCapacity() error {
	scope, problem := r.capacityScope()
	if r.err != nil {
		return r.err
	}
	if problem != "" {
		r.SetStatusCode(fasthttp.StatusBadRequest)
		return r.restResult(fasthttp.StatusBadRequest, problem, nil)
	}
	c, used, err := r.s.cfg.Configs.Capacity(scope)
	if err != nil {
		return err
	}
	quota := 200
	out := capacityResponse{
		Usage: used, MaxSize: cmp.Or(c.MaxSize, 100<<10),
		MaxAggrCount: cmp.Or(c.MaxAggrCount, 10_000), MaxAggrSize: cmp.Or(c.MaxAggrSize, 1024),
	}
	switch {
	case scope.Namespace != "":
		out.Tenant = &scope.Namespace
	default:
		out.Group = &scope.Group
		if scope.Group == "" {
			quota = configs.MaxConfigs
		}
	}
	out.Quota = cmp.Or(c.Quota, quota)
	if r.sinceV2() {
		out.GroupV3, out.TenantV3, out.Group, out.Tenant = out.Group, out.Tenant, nil, nil
	}
	return r.result(out)
}

func (r *request) setCapacity() error {
	scope, problem := r.capacityScope()
	params := [...]string{"quota", "maxSize", "maxAggrCount", "maxAggrSize"}
	given := map[int]int{} // by index in params; the others are unchanged
	for i, param := range params {
		if len(r.optional(param)) > 0 {
			if given[i] = r.springInt(param); given[i] < 0 {
				r.setErr(errdefs.Invalid("%s must not be negative", param))
			}
		}
	}
	if r.err != nil {
		return r.err
	}
	if problem == "" && len(given) == 0 {
		problem = "The parameters quota, maxSize, maxAggrCount, maxAggrSize cannot be empty at the same time"
	}
	if problem != "" {
		r.SetStatusCode(fasthttp.StatusBadRequest)
		return r.restResult(fasthttp.StatusBadRequest, problem, false)
	}
	action := audit.New("capacity.set").WithOptional("group", scope.Group).WithOptional("tenant", scope.Namespace)
	for i, param := range params {
		if value, ok := given[i]; ok {
			action = action.WithInt(param, value)
		}
	}
	r.note(action)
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
	return r.restResult(fasthttp.StatusOK, "successfully updated the capacity information configuration of "+what, true)
}
