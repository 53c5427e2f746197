package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"nactor/internal/naming/switchover"
)

// UpgradeStatus is the JSON of the upgrade's state.
type UpgradeStatus []byte

// Decode returns the state, always with its progress.
func (s UpgradeStatus) Decode() (e switchover.Explanation, err error) {
	err = decodeUpgrade(s, &e)
	hasProgress := e.Progress != nil && len(e.Progress.Nodes) == len(e.Members)
	if err == nil && !hasProgress {
		err = errors.New("invalid upgrade status response: it lacks the progress of the nodes")
	}
	return e, err
}

func decodeUpgrade(body []byte, v any) error {
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("invalid upgrade status response: %w", err)
	}
	return nil
}

// UpgradeStatus returns the state of the upgrade to 2.0. limit is the number of addresses to list
// that 2.0 hides; nil leaves it to the server.
func (c *Client) UpgradeStatus(ctx context.Context, limit *uint) (UpgradeStatus, error) {
	query := url.Values{}
	if limit != nil {
		query.Set("limit", fmt.Sprint(*limit))
	}
	return c.get(ctx, "/v1/ns/upgrade/ops/explain", query)
}

// AcceptLoss lets the next switch to 2.0 hide the instances that it would hide now or, with all,
// then. It lists at most limit addresses.
func (c *Client) AcceptLoss(ctx context.Context, all bool, limit uint) (loss switchover.Loss, err error) {
	values := url.Values{"all": {strconv.FormatBool(all)}, "limit": {fmt.Sprint(limit)}}
	body, err := c.form(ctx, http.MethodPut, "/v1/ns/upgrade/ops/accept-loss", values)
	if err == nil {
		err = decodeUpgrade(body, &loss)
	}
	return loss, err
}
