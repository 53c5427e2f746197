package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/grpc"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
	"nactor/internal/tlsport"
)

// listenForClients takes the port of 2.x clients. A node of 1.X has none.
func (n *Node) listenForClients() (err error) {
	if switchover.Old(n.cfg.AsVersion) {
		return nil
	}
	n.clientsListener, err = n.listen("2.x clients (gRPC)", n.cfg.GRPCPort(), n.cfg.GRPC)
	return err
}

// listen takes a port of clients. The error names the setting that is at fault.
func (n *Node) listen(what string, port int, t settings.TLS) (net.Listener, error) {
	var encrypted *tls.Config
	if t.Enabled {
		var err error
		if encrypted, err = tlsport.Load(t.Files, n.logs.Main); err != nil {
			return nil, &SettingsError{fmt.Errorf("TLS for %s: %w", what, err)}
		}
	}
	l, err := net.Listen("tcp", net.JoinHostPort(n.cfg.BindAddress, strconv.Itoa(port)))
	switch {
	case err == nil && encrypted != nil:
		return &tlsport.Listener{Listener: l, Config: encrypted, Plain: func(from net.Addr) bool { return t.Plain || t.Local && n.onThisMachine(from) }}, nil
	case err == nil:
		return l, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("listen for %s on port %d: %w; stop what uses it, or set another server.port", what, port, err)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("listen for %s on port %d: %w; set another server.port", what, port, err)
	}
	return nil, fmt.Errorf("listen for %s: %w; set server.address to an address of this machine, or leave it out to listen on all", what, err)
}

// onThisMachine reports whether a connection is of this machine. Where the server listens on one
// address only, that is where its own commands come from.
func (n *Node) onThisMachine(from net.Addr) bool {
	tcp, ok := from.(*net.TCPAddr)
	return ok && (tcp.IP.IsLoopback() || tcp.IP.Equal(net.ParseIP(n.cfg.BindAddress)))
}

// serveClients starts the front for 2.x clients. They are told to try later until the node
// serves.
func (n *Node) serveClients() {
	if n.clientsListener == nil {
		return
	}
	n.limitRule = newLimitRule(n.cfg, n.logs.Main)
	n.wg.Go(func() { n.every(ruleEvery, n.limitRule.read) })
	server := grpc.New(grpc.Config{
		Answered: func(kind string, took time.Duration) { n.clientRequests.WithLabelValues(kind).Observe(took.Seconds()) },
		Logger:   n.logs.Main, Registry: n.services.Router, Reader: n.views, Connections: n.clients, Configs: n.configs, Functions: n.cfg.Functions, Switches: n.settings.Switches, Access: n.access,
		Starting: func() bool { return n.Status().State != "UP" }, By1X: n.by1X, MaxMessage: n.cfg.GRPCMaxMessage,
		PushWindow: n.cfg.PushDelay, Limits: n.limitRule.now, Memory: n.memory,
	})
	n.clientFront.Store(server)
	n.clients.Announce(front{n})
	n.wg.Go(func() {
		if err := server.Serve(n.clientsListener); err != nil {
			n.end(err)
		}
	})
}

// dismissClients sends 2.x clients to another node, and takes no more.
func (n *Node) dismissClients(ctx context.Context) {
	if f := n.clientFront.Load(); f != nil {
		_ = f.Shutdown(ctx)
	} else if n.clientsListener != nil {
		n.clientsListener.Close()
	}
}
