package http

import (
	"context"
	"iter"
	"slices"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// view returns the published view of a service, or its view in the selected data model. It returns
// nil if the service does not exist there.
func (r *request) view(key naming.Key) (*naming.View, error) {
	if !r.selectsDataModel() {
		return r.s.cfg.Reader.View(key), nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	return r.s.cfg.DataModels.ViewIn(ctx, key, r.dataModel)
}

// viewOrNotFound is like view, but a service that is missing from the v1 data model is an error, as
// in Nacos. err142 is the error of Nacos 1.4.2.
func (r *request) viewOrNotFound(key naming.Key, err142 error) (*naming.View, error) {
	v, err := r.view(key)
	if err == nil && v == nil && r.usesV1Model() {
		err = r.serviceNotFound(key, err142)
	}
	return v, err
}

// services yields, in order, the services of a namespace ("" for all) that the caller may read: the
// published ones, or those in the selected data model.
func (r *request) services(ns string) (iter.Seq[naming.Key], error) {
	if r.selectsDataModel() {
		ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
		defer cancel()
		list, err := r.s.cfg.DataModels.ServicesIn(ctx, ns, r.dataModel)
		return r.readable(slices.Values(list)), err
	}
	return r.readable(r.s.cfg.Reader.Services(ns)), nil
}

// do executes a command. The registry enforces the timeout.
func (r *request) do(key naming.Key, cmd naming.Command) (naming.Result, error) {
	if r.fromOwnBridge() {
		return naming.Result{}, errdefs.Unavailable("the remote server has forwarded the bridge's request back to this cluster")
	}
	cmd = naming.Respell(r.s.cfg.Reader, key, cmd)
	if r.s.emulates142 && r.dataModel == naming.V2 {
		return naming.Result{}, errdefs.Invalid("there is no v2 data model on a 1.X node; write with ver=v1, or use a 2.X node")
	}
	if r.selectsDataModel() {
		cmd = naming.InDataModel{DataModel: r.dataModel, Command: cmd}
	}
	r.noteCommand(key, cmd)
	if r.forwarded {
		r.command = cmd
		return naming.Result{}, errForwarded
	}
	if err := r.admitGrowth(key, cmd); err != nil {
		return naming.Result{}, err
	}
	registry := r.s.cfg.Registry
	if r.registry != nil {
		registry = r.registry
	}
	return registry.Do(r.context(events.Request), key, cmd)
}

// doOK executes a command and responds with "ok".
func (r *request) doOK(key naming.Key, cmd naming.Command) error {
	if _, err := r.do(key, cmd); err != nil {
		return err
	}
	r.text("ok")
	return nil
}
