package http

import (
	"context"
	"net/netip"
	"strconv"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/sys/ipaddr"
)

func eventRows() []row {
	return []row{
		{get, "/v1/console/events", op(coreArea, authenticated, (*request).listEvents)},
	}
}

// publishCause returns why a request publishes a config. Only the client knows a rollback.
func (r *request) publishCause() events.Cause {
	if string(r.Request.Header.Peek(events.CauseHeader)) == string(events.Rollback) {
		return events.Rollback
	}
	return events.Request
}

// listEvents responds with a page of the timeline of all nodes.
func (r *request) listEvents() error {
	kinds, err := events.ParseKinds(r.stringOr("kind", ""))
	r.setErrIf(err)
	q := events.Query{
		Filter: events.Filter{
			Since: r.timeParam("since"), Until: r.timeParam("until"), Kinds: kinds, Reader: r.eventReader(),
			IP: r.filterParam("ip"), User: r.filterParam("user"),
			Resource: events.Resource{
				Namespace: r.filterParam("namespaceId"), Group: r.filterParam("group"),
				Service: r.filterParam("service"), DataID: r.filterParam("dataId"),
			},
		},
		Limit: r.intOr("limit", events.DefaultLimit), Cursor: r.stringOr("cursor", ""), After: r.stringOr("after", ""),
	}
	q.Fold = r.springBool("fold", false)
	if r.springBool("partial", false) {
		q.Parts = events.Parts{Group: q.Group, Service: q.Service, DataID: q.DataID, User: q.User}
		q.Resource, q.User = events.Resource{Namespace: q.Namespace}, ""
		_, err := netip.ParseAddr(ipaddr.Canonical(q.IP))
		q.PartOfIP = err != nil // 10.0.0.1 must not find 10.0.0.10
	}
	if r.err != nil {
		return r.err
	}
	page, err := r.s.cfg.Timeline.Search(context.Background(), q)
	if err != nil {
		return err
	}
	events.AddNamespaceNames(page.Events, r.s.cfg.Settings.Namespaces())
	return r.marshal(page)
}

// maxFilter bounds what a search sends to the other nodes. No name is longer.
const maxFilter = 4 << 10

func (r *request) filterParam(name string) string {
	value := r.stringOr(name, "")
	if len(value) > maxFilter {
		r.setErr(errdefs.Invalid("%s is longer than %d bytes", name, maxFilter))
	}
	return value
}

// timeParam reads an optional time in RFC 3339 or Unix ms.
func (r *request) timeParam(name string) time.Time {
	text := r.stringOr(name, "")
	if text == "" {
		return time.Time{}
	}
	t, err := time.Parse(time.RFC3339, text)
	if ms, notNumber := strconv.ParseUint(text, 10, 47); notNumber == nil { // 47 bits last until the year 6429
		t, err = time.UnixMilli(int64(ms)), nil
	}
	if err != nil {
		r.setErr(errdefs.Invalid("%s is %q: use Unix milliseconds or a time like 2030-01-31T03:12:00Z, with + escaped as %%2B",
			name, errdefs.Excerpt(text)))
	}
	return t
}

// eventReader returns what the caller may read, or nil for an administrator.
func (r *request) eventReader() *events.Reader {
	if r.isAdmin() {
		return nil
	}
	return &events.Reader{Permissions: r.permissions()}
}
