package node

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"nactor/cluster/guard"
	"nactor/internal/files"
	"nactor/internal/settings"
	"nactor/persistence/database"
	"nactor/persistence/file"
	"nactor/persistence/quorum"
)

// checkTimeout limits the port checks of one node.
const checkTimeout = 3 * time.Second

// Check verifies that a node with these settings could use its database and connect to the other
// nodes, given by their HTTP addresses. It lets a replacement fail before the running node is
// stopped.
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

// checkPorts connects to all cluster ports of another node. The raft handshake also detects a
// different cluster key.
func checkPorts(ctx context.Context, cfg *settings.Config, key guard.Key, address string) error {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return err
	}
	peerAddr := func(localPort int) string { return net.JoinHostPort(host, strconv.Itoa(port+localPort-cfg.Port)) }
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	conn, err := guard.Dial(ctx, peerAddr(cfg.RaftPort()), key)
	if err != nil {
		return err
	}
	conn.Close()
	for _, localPort := range []int{cfg.RemotePort(), cfg.SerfPort()} {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", peerAddr(localPort))
		if err != nil {
			return fmt.Errorf("this port has to be open between Nactor nodes: %w", err)
		}
		conn.Close()
	}
	return nil
}

// CheckDataDir verifies that a new cluster member could create its store.
func CheckDataDir(cfg *settings.Config) error {
	dir := cfg.DataDir()
	if _, err := os.Stat(filepath.Join(dir, file.DatabaseFile)); err == nil && !quorum.IsMember(dir) {
		return fmt.Errorf("%s has the data of a standalone Nactor server: move %s and %s out of it", dir, file.DatabaseFile, file.IdentityFile)
	}
	if free, err := files.Free(cfg.Home); err == nil && free < cfg.StoreMinFree {
		return fmt.Errorf("the disk of %s has %d bytes free, and the store needs %d: free some space", cfg.Home, free, cfg.StoreMinFree)
	}
	return nil
}
