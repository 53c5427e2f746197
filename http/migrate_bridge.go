package http

import (
	"context"
	"time"

	"nactor/internal/audit"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

const (
	bridgePath    = "/v1/core/ops/bridge"
	bridgeTimeout = 2 * time.Minute // to log in to a busy remote side and persist the settings
	// previewTimeout allows for listing everything on a large server.
	previewTimeout = 5 * time.Minute
	// compareTimeout allows for reading everything on a large server, twice.
	compareTimeout = 20 * time.Minute
)

func bridgeRows() []row {
	return []row{
		{get, bridgePath, op(coreArea, admin, (*request).showBridge).with(nactorOnly)},
		{put, bridgePath, op(coreArea, admin, (*request).setBridge).with(nactorOnly)},
		{post, bridgePath + "/verify", op(coreArea, admin, (*request).verifyBridge).with(nactorOnly)},
		{deleteAny, bridgePath, op(coreArea, admin, (*request).stopBridge).with(nactorOnly)},
	}
}

// Bridge keeps this registry and a remote one in sync; see package bridge.
type Bridge interface {
	// BridgeID returns the ID of the bridge, which is not secret, or "" if there is no bridge.
	BridgeID() string
	// BridgeStatus returns the status for operators, to be encoded as JSON.
	BridgeStatus() (any, error)
	// SetBridge starts or reconfigures the bridge with the given JSON settings.
	SetBridge(ctx context.Context, settings []byte) error
	// PreviewBridge is a dry run of SetBridge. The result is to be encoded as JSON.
	PreviewBridge(ctx context.Context, settings []byte) (any, error)
	// VerifyBridge compares both sides as the JSON request says. The result is to be encoded as JSON.
	VerifyBridge(ctx context.Context, request []byte) (any, error)
	// StopBridge syncs once more, also in the given namespaces, and stops the bridge. Unless forced,
	// it may refuse instead. The result is to be encoded as JSON.
	StopBridge(ctx context.Context, force bool, namespaces []string) (result any, refusal, err error)
}

// fromOwnBridge reports whether the remote has sent a request of this cluster's bridge back. Nacos forwards
// writes between its nodes by name, and in a takeover those names come to lead here.
func (r *request) fromOwnBridge() bool {
	id := r.Request.Header.Peek(naming.BridgeHeader)
	return len(id) > 0 && string(id) == r.s.cfg.Bridge.BridgeID()
}

func (r *request) showBridge() error {
	status, err := r.s.cfg.Bridge.BridgeStatus()
	if err != nil {
		return err
	}
	return r.result(status)
}

func (r *request) setBridge() error {
	preview := r.springBool("preview", false)
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("bridge.set").WithFlag("preview", preview))
	timeout := bridgeTimeout
	if preview {
		timeout = previewTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if preview {
		plan, err := r.s.cfg.Bridge.PreviewBridge(ctx, r.Request.Body())
		if err != nil {
			return err
		}
		return r.result(plan)
	}
	if err := awaitSync(r.s.cfg.SyncStore); err != nil {
		return err
	}
	if err := r.s.cfg.Bridge.SetBridge(ctx, r.Request.Body()); err != nil {
		return err
	}
	return r.result("ok")
}

func (r *request) verifyBridge() error {
	r.note(audit.New("bridge.verify"))
	ctx, cancel := context.WithTimeout(context.Background(), compareTimeout)
	defer cancel()
	if err := awaitSync(r.s.cfg.SyncStore); err != nil {
		return err
	}
	report, err := r.s.cfg.Bridge.VerifyBridge(ctx, r.Request.Body())
	if err != nil {
		return err
	}
	return r.result(report)
}

func (r *request) stopBridge() error {
	force, report := r.springBool("force", false), r.springBool("report", false)
	namespaces := configs.SplitList(r.stringOr("namespaces", ""))
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("bridge.stop").WithFlag("force", force).WithFlag("report", report).WithList("namespaces", namespaces))
	ctx, cancel := context.WithTimeout(context.Background(), compareTimeout)
	defer cancel()
	if err := awaitSync(r.s.cfg.SyncStore); err != nil {
		return err
	}
	result, refusal, err := r.s.cfg.Bridge.StopBridge(ctx, force, namespaces)
	switch {
	case err != nil:
		return err
	case report:
		if refusal != nil {
			r.actions = nil // the bridge still runs
		}
		return r.result(result)
	case refusal != nil:
		return refusal
	}
	return r.result("ok")
}
