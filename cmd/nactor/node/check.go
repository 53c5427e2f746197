package node

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"nactor/cluster/guard"
	"nactor/internal/settings"
	"nactor/persistence/database"
)

// checkTime is how long a port of another node may take to answer.
const checkTime = 3 * time.Second

// Check returns why a node could not serve with these settings beside others of its cluster, which are named by their
// HTTP addresses. Whoever is to take the place of a node that serves finds it out beforehand.
func Check(ctx context.Context, cfg *settings.Config, others []string) error {
	key, err := clusterKey(cfg)
	if err != nil {
		return err
	}
	if cfg.Storage == settings.External {
		if err := database.Check(ctx, databaseOptions(cfg)); err != nil {
			return fmt.Errorf("the database cannot be used with the settings of this home: %w", err)
		}
	}
	for _, address := range others {
		if err := checkPorts(ctx, cfg, key, address); err != nil {
			return err
		}
	}
	return nil
}

// checkPorts connects to all ports that a node uses at another one. A peer with another key does not get past raft's.
func checkPorts(ctx context.Context, cfg *settings.Config, key guard.Key, address string) error {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return err
	}
	at := func(own int) string { return net.JoinHostPort(host, strconv.Itoa(port+own-cfg.Port)) }
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	conn, err := guard.Dial(ctx, at(cfg.RaftPort()), key)
	if err != nil {
		return err
	}
	conn.Close()
	for _, own := range []int{cfg.RemotePort(), cfg.SerfPort()} {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", at(own))
		if err != nil {
			return fmt.Errorf("nodes of Nactor use this port between them, so it has to be open: %w", err)
		}
		conn.Close()
	}
	return nil
}
