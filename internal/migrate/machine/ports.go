package machine

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/settings"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/network"
)

// portPollInterval is how often the Java node's ports are checked. It is short because the delay is
// downtime for clients.
const portPollInterval = 5 * time.Millisecond

// AwaitPorts waits until a Java node in the same home has released its ports, so that a server
// started in that home can replace it. It returns immediately if there is no Java node, or if check
// rejects the settings.
func AwaitPorts(ctx context.Context, cfg *settings.Config, check func(*settings.Config) error, notify func(msg string)) error {
	java, err := FindJava(cfg.Home)
	if err != nil || java == nil {
		return err
	}
	if err := check(cfg); err != nil {
		return err // fail while the Java node is still serving
	}
	return AwaitFreePorts(ctx, cfg, func() {
		notify(fmt.Sprintf("A Java node is running in this home, process %d: this server takes over as soon as it stops", java.PID))
	})
}

// AwaitFreePorts waits until the ports of a Java node are free. It calls waiting once if they are not yet.
func AwaitFreePorts(ctx context.Context, cfg *settings.Config, waiting func()) error {
	ports := []int{cfg.Port, cfg.GRPCPort(), cfg.ActorPort()}
	if cfg.Mode == settings.Cluster {
		ports = append(ports, cfg.RaftPort())
	}
	notified := false
	for t := time.NewTicker(portPollInterval); ; {
		busyPort, err := PortInUse(ctx, cfg.BindAddress, ports)
		if err != nil || busyPort == 0 {
			return err
		}
		if !notified {
			notified = true
			waiting()
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return context.Cause(ctx)
		}
	}
}

// PortInUse returns the first of ports that is in use, or 0 if all are free.
func PortInUse(ctx context.Context, host string, ports []int) (int, error) {
	for _, port := range ports {
		l, err := network.Of(ctx).Listen(net.JoinHostPort(host, strconv.Itoa(port)))
		if errno.Is(err, syscall.EADDRINUSE) {
			return port, nil
		}
		if err != nil {
			return 0, err
		}
		l.Close()
	}
	return 0, nil
}

// CheckGossipPort returns an error if another process has the UDP port of the new server's gossip.
// The server can do without that port for TCP, which a Java node two ports up has.
func (m *Machine) CheckGossipPort(ctx context.Context) error {
	port := m.Config.SerfPort()
	gossip, err := network.Of(ctx).ListenUDP(net.JoinHostPort(m.Config.BindAddress, strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("the new server needs UDP port %d; stop the process that uses it: %w", port, err)
	}
	return gossip.Close()
}
