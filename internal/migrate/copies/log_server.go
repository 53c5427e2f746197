package copies

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
)

// The operator's connection may end while clients move, so Nacos's nodes send their naming-server.log
// to the command themselves.

// LogServer receives logs as the bodies of requests.
type LogServer struct {
	// Target is ":PORT/PATH". The path is a secret.
	Target string
	Lines  <-chan string

	server *http.Server
	served sync.WaitGroup
}

// ListenForLogs starts a server on a free port of a host, or of all if that is "". It calls onRequest
// as each log begins. The caller must close it.
func ListenForLogs(host string, onRequest func()) (*LogServer, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return nil, fmt.Errorf("listen for Nacos's log: %w", err)
	}
	path, lines := "/"+rand.Text(), make(chan string)
	ctx, stop := context.WithCancel(context.Background())
	mux := http.NewServeMux()
	mux.HandleFunc(path, func(_ http.ResponseWriter, r *http.Request) {
		onRequest()
		for body := bufio.NewReader(r.Body); ; {
			line, err := body.ReadSlice('\n')
			if errors.Is(err, bufio.ErrBufferFull) { // no deregistration is that long
				continue
			} else if err != nil {
				return
			}
			select {
			case lines <- string(line):
			case <-ctx.Done():
				return
			}
		}
	})
	s := &LogServer{
		Target: fmt.Sprint(":", listener.Addr().(*net.TCPAddr).Port, path), Lines: lines,
		server: &http.Server{Handler: mux}, // no timeout: curl may send even the header only with the first line
	}
	s.served.Go(func() {
		defer stop()
		_ = s.server.Serve(listener) // until Close
	})
	return s, nil
}

// Close ends all requests.
func (s *LogServer) Close() {
	_ = s.server.Close()
	s.served.Wait()
}
