package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"nactor/internal/events"
	"nactor/internal/nacosclient"
	"nactor/internal/webhook"
)

const eventsPath = "/v1/console/events"

// EventFilter selects events. An empty field selects all.
type EventFilter struct {
	Since, Until                                time.Time
	Namespace, Group, Service, DataID, IP, User string
	Kinds                                       string // comma-separated
	Fold                                        bool   // an import, clone or restore is one event
}

// LatestEvents returns a page of events, newest first. cursor is "", or Next of the page before.
func (c *Client) LatestEvents(ctx context.Context, f EventFilter, cursor string, limit int) (events.Page, error) {
	return c.eventPage(ctx, f, "cursor", cursor, limit)
}

// EventsAfter returns the events after a position, which is Follow of an earlier page.
func (c *Client) EventsAfter(ctx context.Context, f EventFilter, position string, limit int) (events.Page, error) {
	return c.eventPage(ctx, f, "after", position, limit)
}

func (c *Client) eventPage(ctx context.Context, f EventFilter, param, token string, limit int) (page events.Page, err error) {
	query := url.Values{
		"namespaceId": {f.Namespace}, "group": {f.Group}, "service": {f.Service}, "dataId": {f.DataID}, "ip": {f.IP},
		"user": {f.User}, "kind": {f.Kinds}, param: {token}, "limit": {strconv.Itoa(limit)},
	}
	for name, t := range map[string]time.Time{"since": f.Since, "until": f.Until} {
		if !t.IsZero() {
			query.Set(name, t.UTC().Format(time.RFC3339Nano))
		}
	}
	if f.Fold {
		query.Set("fold", "true")
	}
	err = c.getJSON(ctx, eventsPath, withoutEmpty(query), &page)
	if status, ok := errors.AsType[*nacosclient.StatusError](err); ok && status.Status == http.StatusNotFound {
		err = fmt.Errorf("the server at %s has no timeline: it must be Nactor", c.Name())
	}
	return page, err
}

// EventsJSON returns the latest events of all kinds.
func (c *Client) EventsJSON(ctx context.Context, limit int) ([]byte, error) {
	return c.get(ctx, eventsPath, url.Values{"limit": {strconv.Itoa(limit)}})
}

// TestWebhooks makes the server send a test message to each of its webhooks.
func (c *Client) TestWebhooks(ctx context.Context) ([]webhook.TestResult, error) {
	body, err := c.form(ctx, http.MethodPost, "/v1/core/ops/webhooks/test", nil)
	if nacosclient.NoSuchAPI(err) {
		return nil, fmt.Errorf("the server at %s has no webhooks: it must be Nactor", c.Name())
	}
	if err != nil {
		return nil, err
	}
	var resp struct{ Data []webhook.TestResult }
	if err := json.Unmarshal(body, &resp); err != nil {
		return nil, fmt.Errorf("read the results of the test: %w", err)
	}
	return resp.Data, nil
}
