package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// usualServer is asked when nothing says which server is meant.
const usualServer = "127.0.0.1:8848"

// target is the server that a command asks: the first of those that --server names which answers,
// else the one that runs in the home, else the usual one.
type target struct{ server string }

func (t *target) flag(c *cobra.Command) {
	c.Flags().StringVar(&t.server, "server", "", "`host:port` to ask, or several with commas between: the first that answers is asked (default: the server of this home, else "+usualServer+")")
}

// address returns where the server is: the first that takes connections, if there are several.
func (t *target) address() string {
	if t.server != "" {
		servers := strings.Split(t.server, ",")
		for _, server := range servers {
			if len(servers) == 1 || takesConnections(server) {
				return server
			}
		}
		return servers[0]
	}
	if dir, err := settings.FindHome(""); err == nil {
		if addr, err := addressOf(dataOf(dir)); err == nil {
			return addr
		}
	}
	return usualServer
}

func takesConnections(server string) bool {
	conn, err := net.DialTimeout("tcp", newClient(server).Name(), 2*time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

func (t *target) get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	var none *api.NoAnswer
	if t.server == "" {
		body, err := newClient(t.address()).get(ctx, path, query)
		if errors.As(err, &none) {
			home, _ := settings.FindHome("")
			return nil, fmt.Errorf("%w; name a server with --server host:port (the home here is %s)", err, home)
		}
		return body, err
	}
	var errs []error
	for server := range strings.SplitSeq(t.server, ",") {
		body, err := newClient(server).get(ctx, path, query)
		if !errors.As(err, &none) {
			return body, err
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}
