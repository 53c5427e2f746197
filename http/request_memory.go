package http

import (
	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// The size of a request does not bound what it reads from the store, or writes to many instances. So a
// handler reserves that item by item, before it keeps the item.

// smallRequest is how many bytes a request may collect without a reservation.
const smallRequest = 4 << 20

var errTooMuch = errdefs.Rejected("this request needs more memory than this server has for one: " +
	"select fewer configs or instances at once, or use a smaller pageSize")

// reserveItem reserves n bytes for one more item. Unlike [request.reserveMemory], it also stops a
// request that has the whole budget to itself. Its first item may have any size.
func (r *request) reserveItem(n int) error {
	covered := max(r.collected, smallRequest)
	if r.collected > max(r.s.cfg.Admission.Budget(), smallRequest) {
		return errTooMuch
	}
	r.collected += int64(n)
	if r.collected <= covered {
		return nil
	}
	return r.reserveMemory(r.collected - covered)
}

// reserveText is [request.reserveItem] for a text in a JSON response.
func (r *request) reserveText(text string) error {
	const copies = 3 // as it is read, in the encoder, and in the response
	size := len(text)
	for _, c := range []byte(text) {
		switch {
		case c == '"', c == '\\', c == '\n', c == '\r', c == '\t':
			size++
		case c < ' ', c == '<', c == '>', c == '&':
			size += len(`\u003c`) - 1
		}
	}
	return r.reserveItem(copies * size)
}

// readConfig returns a config for a JSON response, or nil if it does not exist.
func (r *request) readConfig(name configs.Name) (*configs.Config, error) {
	c, err := r.s.cfg.Configs.ReadDecrypted(name)
	if c == nil || err != nil {
		return nil, err
	}
	return c, r.reserveText(c.Content)
}

// reservePage reserves memory for the response if a page has many items.
func (r *request) reservePage(items int) error {
	const smallPage, itemCost = 1000, 4 << 10
	if items <= smallPage {
		return nil
	}
	return r.reserveMemory(int64(items) * itemCost)
}

// smallResponse is about how much the kernel takes at once, even if the client does not read.
const smallResponse = 4 * chunkSize

// reserveResponse reserves what a response holds until the client has read it, unless its handler has
// done so. A write has taken effect, so it gets its response in any case.
func (r *request) reserveResponse() error {
	if r.held <= smallResponse || !r.IsGet() || r.op.is(critical) || r.searchesMCPServers() || r.fromPeer() {
		return nil
	}
	if !r.reservation().growTo(int64(r.held)) {
		return errNoMemory
	}
	return nil
}

// reserveAllClients reserves memory for a request that collects all instances, and this node's subscriptions.
func (r *request) reserveAllClients() error {
	const instanceCost, subscriptionCost = 200, 400
	n := r.s.cfg.Reader.Counts()
	return r.reserveItem(n.Instances*instanceCost + n.Subscribers*subscriptionCost)
}
