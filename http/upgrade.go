package http

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/naming/wire"
	"nactor/internal/progress"
	"nactor/internal/timeouts"
)

func upgradeRows() []row {
	return []row{
		{get, "/v1/ns/upgrade/ops/metrics", op(namingArea, public, (*request).upgradeMetrics).with(ungated)},
		{get, "/v1/ns/upgrade/ops/explain", op(namingArea, public, (*request).explainUpgrade).with(ungated)},
		{put, "/v1/ns/upgrade/ops/accept-loss", op(namingArea, admin, (*request).acceptLoss).with(ungated | nactorOnly)},
		{put, "/v1/ns/upgrade/ops/lead", op(namingArea, admin, (*request).setLead)},
	}
}

// Upgrade reports the progress of the cluster's upgrade from 1.X to 2.0.
type Upgrade interface {
	// Metrics returns this node's counts. It scans all services.
	Metrics() switchover.Metrics
	// Explain returns the state of the upgrade coordinator. The error kind is
	// errdefs.KindUnavailable if the coordinator does not respond before ctx ends.
	Explain(ctx context.Context) (switchover.Explanation, error)
	// AcceptLoss lets the next switch to 2.0 hide the twins that exist now, and returns them. all
	// includes later ones.
	AcceptLoss(ctx context.Context, all bool, by events.Origin) (switchover.Loss, error)
	// Installations returns how the nodes that have reported it are installed, by node ID.
	Installations() map[string]switchover.Installation
}

// upgradeMetrics responds in the format of Nacos 2.0.2: lines of "key = value", or the same as
// JSON.
func (r *request) upgradeMetrics() error {
	asJSON := r.springBool("json", false)
	if r.err != nil {
		return r.err
	}
	m := r.s.cfg.Upgrade.Metrics()
	rows := []struct {
		key   string
		value any // bool, int or string
	}{
		{"upgraded", m.Upgraded}, {"isAll20XVersion", m.All20X}, {"isDoubleWriteEnabled", m.DoubleWrite},
		{"doubleWriteDelayTaskCount", m.DelayTasks},
		{"serviceCountV1", m.Services1}, {"instanceCountV1", m.Instances1},
		{"serviceCountV2", m.Services2}, {"instanceCountV2", m.Instances2}, {"subscribeCountV2", m.Subscribers2},
		{"responsibleServiceCountV1", m.OwnServices1}, {"responsibleInstanceCountV1", m.OwnInstances1},
		{"ephemeralServiceCountV2", m.Ephemeral2}, {"persistentServiceCountV2", m.Persistent2},
		{"ephemeralInstanceCountV2", m.EphemeralInst2}, {"persistentInstanceCountV2", m.PersistentInst2},
		{"service.V1.not.in.V2", strings.Join(m.Only1, "\n")}, {"service.V2.not.in.V1", strings.Join(m.Only2, "\n")},
	}
	b := r.begin()
	if !asJSON {
		for _, row := range rows {
			b = fmt.Appendf(b, "%-30s = ", row.key)
			switch v := row.value.(type) {
			case int:
				b = fmt.Appendf(b, "%5d", v)
			default:
				b = fmt.Append(b, v)
			}
			b = append(b, '\n')
		}
		r.SetContentType(plainText) // never HTML: it contains service names
		r.SetBody(b)
		return nil
	}
	for i, row := range rows {
		sep := byte(',')
		if i == 0 {
			sep = '{'
		}
		b = append(wire.AppendString(append(b, sep), row.key), ':')
		switch v := row.value.(type) {
		case int:
			b = strconv.AppendInt(b, int64(v), 10)
		case bool:
			b = strconv.AppendBool(b, v)
		case string:
			b = wire.AppendString(b, v)
		}
	}
	r.json(append(b, '}'))
	return nil
}

// explainUpgrade reports why a cluster has not switched over. Nacos has no equivalent.
func (r *request) explainUpgrade() error {
	limit := r.twinsLimit()
	if r.err != nil {
		return r.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), inspectTimeout)
	defer cancel()
	e, err := r.s.cfg.Upgrade.Explain(ctx)
	if err != nil {
		return err
	}
	if e.Lead != nil && e.Lead.Failback != nil && len(e.Lead.Failback.Discarded) > 0 { // it names configs and users
		r.authenticateOptionally()
		if !r.caller.Admin() {
			e.Lead.Failback = new(*e.Lead.Failback)
			e.Lead.Failback.Discarded = nil
		}
	}
	if len(e.Loss.Twins) > 0 {
		r.authenticateOptionally()
		e.Loss.Twins = slices.DeleteFunc(e.Loss.Twins, func(t switchover.LostTwins) bool { return !r.canRead(t.Key) })
		e.Loss.Twins = e.Loss.Twins[:min(limit, len(e.Loss.Twins))]
	}
	return r.marshal(e)
}

// twinsLimit reads how many twins a response may list.
func (r *request) twinsLimit() int {
	limit := r.intOr("limit", 100)
	if limit < 0 {
		r.setErr(errdefs.Invalid("limit is %d, want 0 or more", limit))
	}
	return limit
}

// acceptLoss lets the next switch hide the instances that block it. Nacos has no equivalent.
func (r *request) acceptLoss() error {
	limit, all := r.twinsLimit(), r.springBool("all", false)
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("upgrade.accept-loss").WithFlag("all", all))
	ctx, cancel := context.WithTimeout(context.Background(), timeouts.Request)
	defer cancel()
	loss, err := r.s.cfg.Upgrade.AcceptLoss(ctx, all, events.OriginOf(r.context(events.Request)))
	if err != nil {
		return err
	}
	loss.Twins = loss.Twins[:min(limit, len(loss.Twins))]
	return r.marshal(loss)
}

// leadTimeout is how long the sync of the two sides may make no progress.
const leadTimeout = 30 * time.Second

// setLead makes either the Java nodes or this cluster authoritative for naming data.
func (r *request) setLead() error {
	by, services := r.springString("by"), r.servicesToSync()
	if r.err != nil {
		return r.err
	}
	if by != "java" && by != "nactor" {
		return errdefs.Invalid("by is %q, want java or nactor", echo([]byte(by)))
	}
	if services != nil && by != "java" {
		return errdefs.Invalid("services can be given only with by=java")
	}
	r.note(audit.New("lead.set").With("by", by))
	java := r.s.cfg.JavaNodes
	switch {
	case java == nil && by == "java":
		return errdefs.Invalid("a standalone server has no Java nodes")
	case java == nil:
		r.text("ok")
		return nil
	}
	ctx, cancel := progress.WithTimeout(context.Background(), leadTimeout)
	defer cancel()
	var err error
	if services != nil {
		err = java.SyncServices(ctx, services)
	} else {
		err = java.SetLead(ctx, by == "java")
	}
	if err == nil {
		r.text("ok")
	}
	return err
}

// servicesToSync parses the services parameter. It returns nil only if that is absent or invalid.
func (r *request) servicesToSync() []naming.Key {
	if !r.has("services") {
		return nil
	}
	var identities []string
	if err := json.Unmarshal(r.raw("services"), &identities); err != nil {
		r.setErr(errdefs.Invalid("services is %q, want a JSON array of namespace@@group@@name", echo(r.raw("services"))))
		return nil
	}
	keys := make([]naming.Key, len(identities))
	for i, identity := range identities {
		var ok bool
		keys[i], ok = naming.ParseIdentity(identity)
		if !ok {
			r.setErr(errdefs.Invalid("services has %q, want namespace@@group@@name", echo([]byte(identity))))
			return nil
		}
	}
	return keys
}
