package http

import (
	"encoding/json"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

func (r *request) livenessV2() error {
	r.text("ok")
	return nil
}

func (r *request) readinessV2() error {
	if st := r.s.probeStatus(); st.State != nodestate.Up {
		return errdefs.Unavailable("this server is %s: %s", st.State, st.Reason)
	}
	r.text("ok")
	return nil
}

// namespaceResponse is a namespace. The config and namespace APIs use the ID "" for the public one.
type namespaceResponse struct {
	ID      string `json:"namespace"`
	Name    string `json:"namespaceShowName"`
	Desc    string `json:"namespaceDesc"`
	Quota   int    `json:"quota"`
	Configs int    `json:"configCount"`
	Type    int    `json:"type"` // 0: public, 2: created
}

// namespaces returns the namespaces that the caller may see, the public one first.
func (r *request) namespaces() []namespaceResponse {
	list := []namespaceResponse{{Name: "public", Desc: "Default Namespace", Quota: 200, Configs: r.configCount("")}}
	for _, ns := range r.visibleNamespaces(r.s.cfg.Settings.Namespaces()) {
		list = append(list, namespaceResponse{ns.ID, ns.Name, ns.Description, 200, r.configCount(ns.ID), 2})
	}
	return list
}

func (r *request) listNamespacesV2() error { return r.marshal(r.namespaces()) }

func (r *request) showNamespaceV2() error {
	id := strings.TrimSpace(r.springString("namespaceId"))
	if r.err != nil {
		return r.err
	}
	if id == naming.DefaultNamespace {
		id = ""
	}
	for _, ns := range r.namespaces() {
		if ns.ID == id {
			return r.marshal(ns)
		}
	}
	return errdefs.NotFound("namespaceId [ %s ] not exist", echo([]byte(id)))
}

func (r *request) createNamespaceV2() error {
	ns := naming.Namespace{ID: strings.TrimSpace(r.springString("namespaceId")), Name: r.springString("namespaceName"), Description: r.stringOr("namespaceDesc", "")}
	if r.err != nil {
		return r.err
	}
	if ns.ID != "" { // otherwise an ID is generated
		if err := ns.Check(); err != nil {
			return err
		}
	}
	created, err := r.addNamespace("namespaceId", ns)
	if err != nil {
		return err
	}
	if !created {
		return errdefs.Rejected("the namespaceId is existed, namespaceId: %s", ns.ID)
	}
	return r.respondBool(true)
}

// listIDs lists the ID generators; there are none.
func (r *request) listIDs() error { return r.result([]string{}) }

// setLogLevelV2 takes the parameters of the v1 endpoint as a JSON body.
func (r *request) setLogLevelV2() error {
	var in struct{ LogName, LogLevel string }
	if err := json.Unmarshal(r.Request.Body(), &in); err != nil {
		return r.unreadableBody(`give a log name and a level, as in {"logName":"core","logLevel":"DEBUG"}`)
	}
	if r.isV3() && strings.TrimSpace(in.LogLevel) == "" {
		if in.LogName == "" {
			return errMissing("Log name is required. Log level is required.")
		}
		return errMissing("Log level is required.")
	}
	if err := r.logLevel(coreLog(in.LogName), in.LogLevel); err != nil {
		return err
	}
	return r.result(nil)
}
