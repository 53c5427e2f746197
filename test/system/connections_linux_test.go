//go:build ci || full

package system

import (
	"fmt"
	"net"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"nactor/test/harness/grpctest"
	"nactor/test/harness/proctest"
)

// A load balancer can connect to several nodes in the same millisecond, from the same port.
func TestClientsShareASourcePort(t *testing.T) {
	t.Parallel()
	const rounds = 50
	servers := proctest.StartCluster(t, 3, "--set", "nacos.core.support.upgrade.from.1x=false")
	balancer := net.ParseIP(proctest.Host())
	for round := range rounds {
		dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: balancer, Port: 20000 + round}, Control: reuseAddr}
		var clients errgroup.Group
		for i, s := range servers {
			addr := grpcAddr(t, s.Addr)
			clients.Go(func() error {
				c, err := grpctest.ConnectWith(t.Context(), dialer, addr, nil)
				if err != nil {
					return err
				}
				t.Cleanup(c.Close)
				return c.Register(t.Context(), "orders", "127.0.0.9", 1+round*len(servers)+i, "version", "1")
			})
		}
		proctest.Require(t, clients.Wait())
	}
	proctest.Eventually(t, proctest.Timeout, "all instances are listed", func() error {
		metrics, err := proctest.Metrics(servers[0].Addr)
		if listed := int(metrics[`nacos_monitor{module="naming",name="ipCount"}`]); err == nil && listed != rounds*len(servers) {
			err = fmt.Errorf("%d of %d", listed, rounds*len(servers))
		}
		return err
	})
}

func reuseAddr(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) // or the dial fails
	})
}
