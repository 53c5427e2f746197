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
// namespace. If the parameters are invalid, problem is for [request.rejectCapacity].
func (r *request) capacityScope() (s configs.Scope, problem error) {
	group, tenant := r.paramOrNil("group"), r.paramOrNil("tenant")
	switch {
	case group != nil && configs.Namespace(string(r.raw("tenant"))) == "": // as in Nacos, a namespace wins
		return configs.Scope{Group: *group}, nil
	case r.isV3() && len(r.raw("tenant")) == 0:
		return s, errMissing("At least one of the parameters (groupName or namespaceId) must be provided")
	case tenant == nil:
		return s, errdefs.Invalid("The parameter group and tenant cannot be empty at the same time")
	case configs.Namespace(*tenant) == "":
		return s, r.onV3(errdefs.Invalid("the public namespace has no capacity of its own: send groupName instead"),
			errdefs.Invalid("tenant cannot be an empty string"))
	}
	return configs.Scope{Namespace: *tenant}, nil
}

// rejectCapacity responds to invalid parameters. The v1 API has an envelope for that, with data in it.
func (r *request) rejectCapacity(problem error, data any) error {
	if r.isV3() {
		return problem
	}
	r.SetStatusCode(fasthttp.StatusBadRequest)
	return r.respondCode(fasthttp.StatusBadRequest, problem.Error(), data)
}

// countedConfigs returns the configs that the figures of a capacity request count.
func (r *request) countedConfigs() []configs.Key {
	scope, problem := r.capacityScope()
	switch {
	case problem != nil:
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
	if problem != nil {
		return r.rejectCapacity(problem, nil)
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
	if problem == nil && len(given) == 0 {
		problem = errMissing("The parameters quota, maxSize, maxAggrCount, maxAggrSize cannot be empty at the same time")
	}
	if problem != nil {
		return r.rejectCapacity(problem, false)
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
