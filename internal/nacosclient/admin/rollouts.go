package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/rollout"
)

const rolloutsPath = "/v1/cs/rollouts"

// Rollouts returns the rollouts and proposals of all namespaces, newest first.
func (c *Client) Rollouts(ctx context.Context) ([]rollout.Status, error) { return c.rollouts(ctx, nil) }

// RolloutsOf is like [Client.Rollouts], for one config.
func (c *Client) RolloutsOf(ctx context.Context, k configs.Key) ([]rollout.Status, error) {
	return c.rollouts(ctx, params(k))
}

// SearchRollouts is like [Client.Rollouts], for one namespace. An empty group or data ID selects all.
func (c *Client) SearchRollouts(ctx context.Context, namespace, group, dataID string, onlyOpen bool) ([]rollout.Status, error) {
	query := url.Values{"tenant": {namespace}, "group": {group}, "open": {strconv.FormatBool(onlyOpen)}}
	if dataID != "" {
		query.Set("dataId", dataID)
	}
	return c.rollouts(ctx, query)
}

func (c *Client) rollouts(ctx context.Context, query url.Values) ([]rollout.Status, error) {
	var list struct{ Data []rollout.Status }
	err := c.getJSON(ctx, rolloutsPath, query, &list)
	if status, ok := errors.AsType[*nacosclient.StatusError](err); ok && status.Status == http.StatusNotFound {
		err = fmt.Errorf("the server at %s has no rollouts: it must be Nactor", c.Name())
	}
	return list.Data, err
}

// RolloutDetail is a rollout or a proposal with its content.
type RolloutDetail struct {
	rollout.Status
	Content     string `json:"content,omitempty"`
	BaseContent string `json:"baseContent,omitempty"`
}

// Rollout returns a rollout or a proposal.
func (c *Client) Rollout(ctx context.Context, k configs.Key, id string) (RolloutDetail, error) {
	var detail struct{ Data RolloutDetail }
	err := c.getJSON(ctx, rolloutsPath+"/detail", params(k, "id", id), &detail)
	return detail.Data, err
}

// RolloutRequest is a change to a config: either Content with a Comment, or the ID of a proposal.
type RolloutRequest struct {
	Key              configs.Key
	Content, Comment string
	Proposal         string
	BaseMD5          string            // if set, the MD5 that the config must have
	Force            bool              // accept a syntax error
	Plan             map[string]string // by the names that [rollout.ParsePlan] reads
}

func (r *RolloutRequest) encode() (path string, values url.Values) {
	path, values = rolloutsPath, params(r.Key, "content", r.Content, "comment", r.Comment)
	if r.Proposal != "" {
		path, values = rolloutsPath+"/approve", params(r.Key, "id", r.Proposal)
	}
	values.Set("baseMd5", r.BaseMD5)
	values.Set("force", strconv.FormatBool(r.Force))
	for name, value := range r.Plan {
		values.Set(name, value)
	}
	return path, values
}

// StartRollout rolls out new content, or approves a proposal.
func (c *Client) StartRollout(ctx context.Context, r RolloutRequest) (status rollout.Status, err error) {
	path, values := r.encode()
	err = c.postForData(ctx, path, values, &status)
	return status, err
}

// PreviewRollout is a dry run of [Client.StartRollout].
func (c *Client) PreviewRollout(ctx context.Context, r RolloutRequest) (preview rollout.Preview, err error) {
	path, values := r.encode()
	values.Set("dryRun", "true")
	err = c.postForData(ctx, path, values, &preview)
	return preview, err
}

// Propose proposes new content for somebody else to approve.
func (c *Client) Propose(ctx context.Context, r RolloutRequest) (status rollout.Status, err error) {
	_, values := r.encode()
	err = c.postForData(ctx, rolloutsPath+"/propose", values, &status)
	return status, err
}

// ControlRollout applies a command to a rollout or a proposal.
func (c *Client) ControlRollout(
	ctx context.Context, k configs.Key, id string, command rollout.Command, comment string,
) (status rollout.Status, err error) {
	err = c.postForData(ctx, rolloutsPath+"/"+string(command), params(k, "id", id, "comment", comment), &status)
	return status, err
}
