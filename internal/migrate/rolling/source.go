package rolling

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"nactor/internal/migrate/rolling/javanodes"
)

// useListedSource sends the command's server-to-server requests from this node's listed address, if
// the machine would choose one that Nactor nodes reject. Java cannot be made to, so it warns.
func (n *localNode) useListedSource(ctx context.Context) {
	if n.Client.HTTP != nil {
		return
	}
	s := javanodes.FindSource(ctx, n.members)
	if !s.Unlisted.IsValid() {
		return
	}
	f := s.Finding()
	fmt.Fprintf(n.Out, "\nWarning: %s: %s\n", f.Found, f.Advice)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: s.Listed.AsSlice()}}
	n.Client.HTTP = &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second}}
}
