package http

import (
	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
)

const datumPath = "/v1/ns/distro/datum"

// peerRows returns the routes that Java nodes call on each other. Other callers are rejected.
func peerRows() []row {
	peerRow := func(method, path string, handle func(*request) error) row {
		return row{method, path, op(namingArea, unsupported, func(r *request) error {
			if r.fromNode() {
				return handle(r)
			}
			if r.s.cfg.JavaNodes != nil && !r.proxied() {
				return r.rejectUnlisted()
			}
			return r.rejectPeer()
		}).with(peerBody)}
	}
	status := func(r *request) error { r.text("ok"); return nil }
	return []row{
		peerRow(put, datumPath, (*request).receiveDatums),
		peerRow(get, datumPath, (*request).serveDatum),
		peerRow(get, "/v1/ns/distro/datums", (*request).serveDatums),
		peerRow(put, "/v1/ns/distro/checksum", (*request).receiveChecksums),
		peerRow(post, "/v1/ns/service/status", (*request).receiveStatus),
		peerRow(get, "/v1/ns/operator/server/status", status),
		peerRow(get, "/v1/ns/ops/server/status", status),
		{post, "/v1/core/cluster/report", op(coreArea, unsupported, (*request).memberReport)},
	}
}

func (r *request) receiveDatums() error {
	return r.acknowledge(r.s.cfg.JavaNodes.ReceiveDatums(r.Request.Body()))
}

func (r *request) receiveChecksums() error {
	return r.acknowledge(r.s.cfg.JavaNodes.ReceiveChecksums(string(r.QueryArgs().Peek("source")), r.Request.Body()))
}

func (r *request) receiveStatus() error {
	return r.acknowledge(r.s.cfg.JavaNodes.ReceiveStatus(r.Request.Body()))
}

func (r *request) acknowledge(err error) error {
	if err != nil {
		return errdefs.Invalid("%w", err)
	}
	r.text("ok")
	return nil
}

func (r *request) serveDatum() error {
	return r.serveLists(func() ([]byte, error) { return r.s.cfg.JavaNodes.Datum(r.Request.Body()) })
}

func (r *request) serveDatums() error { return r.serveLists(r.s.cfg.JavaNodes.Datums) }

// serveLists responds with instance lists. A starting node has none yet and returns an error, since
// the peer would treat an empty response as the removal of all instances.
func (r *request) serveLists(lists func() ([]byte, error)) error {
	if state := r.s.status().State; state == nodestate.Starting {
		return errdefs.Unavailable("this node is %s; use another one", state)
	}
	b, err := lists()
	if err != nil {
		return errdefs.Invalid("%w", err)
	}
	r.json(b)
	return nil
}

// memberReport rejects a Java node's member report, from any address, to keep this node out of the
// Distro ring. Any other response would make it responsible for services.
func (r *request) memberReport() error {
	if r.s.cfg.JavaNodes == nil {
		return r.unknownMember()
	}
	status, header, value, body := r.s.cfg.JavaNodes.ReportRejection()
	r.Response.Header.Set(header, value)
	r.SetStatusCode(status)
	r.SetContentType(plainText)
	r.SetBodyString(body)
	return nil
}
