package http

// readBufferSize is the size of each connection's read buffer. fasthttp needs the request line and
// the headers to fit into it.
const readBufferSize = 16 << 10

// serveLargeHeader serves a request whose headers overflowed the read buffer, and closes the
// connection. A buffer of [Limits.Header] bytes for every connection would take gigabytes, so a
// second fasthttp server with such a buffer reads the request again, within the memory budget. It
// returns false if that is exhausted.
func (s *Server) serveLargeHeader(c *clientConn) bool {
	memory := reservation{budget: s.cfg.Admission}
	if !memory.growTo(int64(s.cfg.Limits.Header) * bodyCost) {
		return false
	}
	defer memory.Close()
	c.replay, c.buffered = c.buffered, nil
	_ = s.largeHeaders.ServeConn(c) // the client has got any error as a response
	return true
}
