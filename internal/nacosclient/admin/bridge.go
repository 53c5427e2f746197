package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/compat"
)

const bridgePath = "/v1/core/ops/bridge"

// StartBridge starts the bridge, or changes its settings.
func (c *Client) StartBridge(ctx context.Context, s bridge.Settings) error {
	_, err := c.putBridge(ctx, "", s)
	return err
}

// PreviewBridge returns what a bridge would sync.
func (c *Client) PreviewBridge(ctx context.Context, s bridge.Settings) (bridge.Preview, error) {
	return c.previewBridge(ctx, s)
}

// UnsupportedRemotely returns the features in use on a bridge's remote server that Nactor lacks.
func (c *Client) UnsupportedRemotely(ctx context.Context, s bridge.Settings) ([]compat.Finding, error) {
	preview, err := c.previewBridge(ctx, bridge.PreviewRequest{Settings: s, UnsupportedOnly: true})
	return preview.Unsupported, err
}

func (c *Client) previewBridge(ctx context.Context, request any) (bridge.Preview, error) {
	body, err := c.putBridge(ctx, "?preview=true", request)
	if err != nil {
		return bridge.Preview{}, err
	}
	return decodeData[bridge.Preview](body, "preview")
}

// ResolveMissing says what happened to the configs that disappeared from the remote server:
// [bridge.MissingRemoved] or [bridge.MissingLost].
func (c *Client) ResolveMissing(ctx context.Context, decision string) error {
	_, err := c.putBridge(ctx, "", map[string]string{"missing": decision})
	return err
}

// RecordImport tells the server what a later bridge must not copy back.
func (c *Client) RecordImport(ctx context.Context, imported *bridge.Imported) error {
	_, err := c.putBridge(ctx, "", map[string]any{"imported": imported})
	return err
}

func (c *Client) putBridge(ctx context.Context, query string, request any) ([]byte, error) {
	payload, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	body, err := c.PutJSON(ctx, bridgePath+query, payload)
	return body, c.WithLoginHint(err)
}

// BridgeStatus is the JSON of a bridge's state.
type BridgeStatus []byte

// Decode returns the state.
func (s BridgeStatus) Decode() (bridge.Status, error) {
	return decodeData[bridge.Status](s, "bridge status")
}

// BridgeStatus returns the state of the bridge. Only its leader has the details.
func (c *Client) BridgeStatus(ctx context.Context) (BridgeStatus, error) {
	return c.get(ctx, bridgePath, nil)
}

// BridgeReport is the JSON of a comparison.
type BridgeReport []byte

// Decode returns the comparison.
func (r BridgeReport) Decode() (bridge.Report, error) {
	return decodeData[bridge.Report](r, "verification")
}

// VerifyBridge compares this server with a remote one.
func (c *Client) VerifyBridge(ctx context.Context, request bridge.VerifyRequest) (BridgeReport, error) {
	body, err := c.Post(ctx, bridgePath+"/verify", request)
	return body, c.WithLoginHint(err)
}

// StopBridge syncs one last time and stops the bridge, unless that would leave configs behind and
// force is not set. It also compares the given namespaces, which the remote server does not list.
func (c *Client) StopBridge(ctx context.Context, force bool, namespaces []string) (bridge.StopResult, error) {
	query := url.Values{"report": {"true"}, "force": {strconv.FormatBool(force)}, "namespaces": {strings.Join(namespaces, ",")}}
	body, err := c.Send(ctx, http.MethodDelete, bridgePath, query)
	if err != nil {
		return bridge.StopResult{}, c.WithLoginHint(err)
	}
	var resp struct{ Data bridge.StopResult }
	if err := json.Unmarshal(body, &resp); err != nil {
		return bridge.StopResult{}, fmt.Errorf("read the result of stopping the bridge: %w", err)
	}
	return resp.Data, nil
}
