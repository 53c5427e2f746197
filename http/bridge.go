package http

import (
	"context"
	"time"
)

// Bridge makes this registry and another one show the same; see package bridge.
type Bridge interface {
	// BridgeID returns the id of the bridge, which everybody may know, "" for none.
	BridgeID() string
	// BridgeStatus returns what operators are told, to be written as JSON.
	BridgeStatus() (any, error)
	// SetBridge begins one, as a JSON text says, or changes it.
	SetBridge(ctx context.Context, settings []byte) error
	// PreviewBridge returns what that would do, to be written as JSON, and changes nothing.
	PreviewBridge(ctx context.Context, settings []byte) (any, error)
	StopBridge(context.Context) error
}

const (
	bridgePath = "/v1/core/ops/bridge"
	bridgeTime = 15 * time.Second // until the other side has answered, and the store has the settings
	// previewTime is for reading all that a large server lists.
	previewTime = 5 * time.Minute
)

func (r *request) showBridge() error {
	status, err := r.s.cfg.Bridge.BridgeStatus()
	if err != nil {
		return err
	}
	return r.result(status)
}

func (r *request) setBridge() error {
	r.about = "a bridge" // the body has a password
	preview := r.springBool("preview", false)
	if r.err != nil {
		return r.err
	}
	limit := bridgeTime
	if preview {
		limit = previewTime
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if preview {
		would, err := r.s.cfg.Bridge.PreviewBridge(ctx, r.Request.Body())
		if err != nil {
			return err
		}
		return r.result(would)
	}
	if err := upToDate(r.s.cfg.SyncStore); err != nil {
		return err
	}
	if err := r.s.cfg.Bridge.SetBridge(ctx, r.Request.Body()); err != nil {
		return err
	}
	return r.result("ok")
}

func (r *request) stopBridge() error {
	ctx, cancel := context.WithTimeout(context.Background(), bridgeTime)
	defer cancel()
	if err := upToDate(r.s.cfg.SyncStore); err != nil {
		return err
	}
	if err := r.s.cfg.Bridge.StopBridge(ctx); err != nil {
		return err
	}
	return r.result("ok")
}
