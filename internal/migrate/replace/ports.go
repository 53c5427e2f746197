package replace

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// portPause is how often it is tried whether a Java node has given its ports back: clients notice
// what lies between.
const portPause = 5 * time.Millisecond

// AwaitPorts waits until a Java node that runs in the same home has released its ports: a server
// that is started there takes that node's place. It returns at once if there is no Java node, or
// if check rejects the settings.
func AwaitPorts(ctx context.Context, cfg *settings.Config, check func(*settings.Config) error, say func(text string)) error {
	java, err := javahome.Find(cfg.Home)
	if err != nil || java == nil {
		return err
	}
	if err := check(cfg); err != nil {
		return err // while that node still serves
	}
	ports := []int{cfg.Port, cfg.GRPCPort(), cfg.RemotePort()}
	if cfg.Mode == settings.Cluster {
		ports = append(ports, cfg.RaftPort())
	}
	said := false
	for t := time.NewTicker(portPause); ; {
		taken, err := takenPort(cfg.BindAddress, ports)
		if err != nil || taken == 0 {
			return err
		}
		if !said {
			said = true
			say(fmt.Sprintf("A Java node runs in this home, process %d: this server takes its place as soon as it stops", java.PID))
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return context.Cause(ctx)
		}
	}
}

// takenPort returns the first port that is in use, 0 for none.
func takenPort(host string, ports []int) (int, error) {
	for _, port := range ports {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if errors.Is(err, syscall.EADDRINUSE) {
			return port, nil
		}
		if err != nil {
			return 0, err
		}
		l.Close()
	}
	return 0, nil
}
