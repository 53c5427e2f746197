package http

import (
	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

var opResponsibleForClient = op(namingArea, authenticated, since2((*request).responsibleForClient))

func responsibleRows() []row {
	return belowOperator([]row{
		{get, "/distro/server", op(namingArea, clientRead, (*request).responsibleForService)},
		{get, "/distro/client", opResponsibleForClient},
		{get, "/distro/status", op(namingArea, authenticated, only142((*request).distroStatus))},
	})
}

// responsibleForService responds with the node that owns a service.
func (r *request) responsibleForService() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	if r.s.cfg.Reader.View(key) == nil {
		return r.serviceNotFound(key, errdefs.Invalid("service not found"))
	}
	owner := r.s.cfg.Owner(key)
	if owner == "" {
		return errdefs.Unavailable("service %s has no owner at the moment; try again", key.Grouped())
	}
	return r.responsible(owner)
}

// responsibleForClient responds with this node: clients have no owner, and any node serves them.
func (r *request) responsibleForClient() error {
	r.springString("ip")
	r.springString("port")
	if r.err != nil {
		return r.err
	}
	return r.responsible(r.s.cfg.Members.Self().Address())
}

func (r *request) responsible(server string) error {
	r.json(append(wire.AppendString(append(r.begin(), `{"responsibleServer":`...), server), '}'))
	return nil
}

// distroStatus lists the members for action=view, the default.
func (r *request) distroStatus() error {
	action := r.stringOr("action", "view")
	if r.err != nil {
		return r.err
	}
	if action != "view" {
		r.json(append(r.begin(), "{}"...))
		return nil
	}
	return r.marshal(map[string]any{"status": r.memberResponses(r.s.members())})
}
