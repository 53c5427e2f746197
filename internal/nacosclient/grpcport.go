package nacosclient

import (
	"context"
	"errors"
	"net"

	"nactor/internal/sys/network"
)

var errGRPCPort = errors.New("that is a gRPC port: use the HTTP port, by default 8848")

// dialHTTP returns a connection that fails with errGRPCPort if the server speaks HTTP/2. A gRPC server
// sends its settings unasked, and net/http would print their bytes.
func dialHTTP(ctx context.Context, protocol, addr string) (net.Conn, error) {
	conn, err := network.DialContext(ctx, protocol, addr)
	if err != nil {
		return nil, err
	}
	return &http1Conn{Conn: conn}, nil
}

type http1Conn struct {
	net.Conn
	checked bool
}

func (c *http1Conn) Read(b []byte) (int, error) {
	const settingsFrame = 4 // the type follows three bytes of length
	n, err := c.Conn.Read(b)
	if !c.checked && n > 3 && b[0] == 0 && b[3] == settingsFrame {
		return 0, errGRPCPort
	}
	c.checked = true
	return n, err
}
