package http

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// serverStateV3 reports the same version as the v1 API: Nactor's own commands rely on that to tell
// this server from Nacos 3.
func (r *request) serverStateV3() error {
	c, mode := &r.s.cfg, "cluster"
	if c.Standalone {
		mode = "standalone"
	}
	authRequired := r.authRequired()
	needsAdmin := authRequired && !c.Access.Accounts().HasAdmin()
	state := map[string]any{
		"version":            c.Version,
		"startup_mode":       mode,
		"function_mode":      orNull(c.Functions),
		"server_port":        itoa(c.Members.Self().Port),
		"auth_system_type":   c.Access.SystemType(),
		"auth_enabled":       strconv.FormatBool(authRequired),
		"login_page_enabled": strconv.FormatBool(authRequired),
		"auth_admin_request": strconv.FormatBool(needsAdmin),
		"console_ui_enabled": strconv.FormatBool(!c.NoConsole),
		"ai_enabled":         "false",
		"copilot_enabled":    "false",
		"maxContent":         itoa(c.Limits.Content),
	}
	for _, name := range javaTuning {
		state[name] = nil
	}
	return r.marshal(state)
}

// javaTuning are the keys of the state that describe the Java server's internals. They are null.
var javaTuning = []string{
	"config_retention_days", "datasource_platform", "plugin_datasource_log_enabled",
	"defaultClusterQuota", "defaultGroupQuota", "defaultMaxAggrCount", "defaultMaxAggrSize", "defaultMaxSize",
	"isCapacityLimitCheck", "isManageCapacity", "isHealthCheck", "maxHealthCheckFailCount", "notifyConnectTimeout", "notifySocketTimeout",
}

// showSwitchesV3 adds the names that Nacos 3 has for the switches of UDP pushes.
func (r *request) showSwitchesV3() error {
	s := r.s.cfg.Settings.Switches()
	return r.marshal(struct {
		*naming.Switches
		Go     string `json:"pushVersionOfGo"`
		Java   string `json:"pushVersionOfJava"`
		Python string `json:"pushVersionOfPython"`
		C      string `json:"pushVersionOfC"`
		CSharp string `json:"pushVersionOfCsharp"`
	}{s, s.PushGoVersion, s.PushJavaVersion, s.PushPythonVersion, s.PushCVersion, s.PushCSharpVersion})
}

// livenessStatus is liveness in Spring Boot's format.
func (r *request) livenessStatus() error { return r.marshal(map[string]string{"status": "UP"}) }

// namespacesV3 returns the namespaces that the caller may see.
func (r *request) namespacesV3() []namespaceResponse {
	return mapSlice(r.namespaces(), func(ns namespaceResponse) namespaceResponse {
		ns.ID, ns.Type = cmp.Or(ns.ID, naming.DefaultNamespace), min(ns.Type, 1)
		return ns
	})
}

func (r *request) listNamespacesV3() error { return r.marshal(r.namespacesV3()) }

func (r *request) showNamespaceV3() error {
	id := cmp.Or(strings.TrimSpace(r.springString("namespaceId")), naming.DefaultNamespace)
	if r.err != nil {
		return r.err
	}
	for _, ns := range r.namespacesV3() {
		if ns.ID == id {
			return r.marshal(ns)
		}
	}
	return errdefs.NotFound("namespaceId [ %s ] not exist", echo([]byte(id)))
}

// namespaceExists returns a handler that responds with yes if the namespace in param was created.
func namespaceExists(param string, yes, no any) func(*request) error {
	return func(r *request) error {
		id := r.springString(param)
		if r.err != nil {
			return r.err
		}
		if _, found := findNamespace(r.visibleNamespaces(r.s.cfg.Settings.Namespaces()), id); found {
			return r.marshal(yes)
		}
		return r.marshal(no)
	}
}

// createNamespaceV3 returns a handler that creates the namespace with the ID in param, or with a
// generated ID if that is empty. An invalid namespace gets codeInvalid.
func createNamespaceV3(param string, codeInvalid int) func(*request) error {
	return func(r *request) error {
		ns := naming.Namespace{
			ID:          strings.TrimSpace(r.stringOr(param, "")),
			Name:        r.springString("namespaceName"),
			Description: r.stringOr("namespaceDesc", ""),
		}
		if r.err != nil {
			return r.err
		}
		taken := withCode(codeNamespaceExists, errdefs.Rejected("namespace %s already exists", echo([]byte(ns.ID))))
		if ns.ID == naming.DefaultNamespace {
			return taken
		}
		if ns.ID != "" {
			if err := ns.Check(); err != nil {
				return withCode(codeInvalid, err)
			}
		}
		created, err := r.addNamespace(param, ns)
		if err != nil || !created {
			return cmp.Or(err, taken)
		}
		return r.respondBool(true)
	}
}

func (r *request) clusterLoadV3() error {
	return r.respondLoads(func(l ClientLoad) any {
		return map[string]any{
			"address": l.Address, "conCount": l.All, "sdkConCount": l.SDK,
			"load": javaFloat(l.Load), "cpu": javaFloat(-1),
		}
	})
}

// createFirstAdminV3 needs the setup code, like its v1 sibling. Nacos lets anyone in.
func (r *request) createFirstAdminV3() error {
	if r.s.cfg.Access.Accounts().HasAdmin() || !r.has("code") {
		return r.refuseFirstAdmin()
	}
	if err := r.createFirstAdmin(); err != nil {
		return err
	}
	r.Response.Header.Set(fasthttp.HeaderCacheControl, "no-store")
	return r.marshal(map[string]string{"username": r.stringOr("username", "nacos"), "password": r.springString("password")})
}

func (r *request) hasPermissionV3() error {
	has := r.hasPermission()
	if r.err != nil {
		return r.err
	}
	return r.respondBool(has)
}
