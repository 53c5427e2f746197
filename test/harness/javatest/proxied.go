package javatest

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/magiconair/properties"

	"nactor/internal/migrate/machine"
)

// proxyEnv is the environment variable with the socket of a [Backend].
const proxyEnv = "PROXIED_JAVA"

// processPath is requested by a node's process for as long as it runs.
const processPath = "/process"

// Backend serves the HTTP API of all nodes. The Host header names the node.
type Backend interface {
	http.Handler
	// Started is called before the node at an address serves, and exited when its process has ended.
	Started(address, home string) (exited func())
}

// Proxied creates n simulated nodes with external storage, without starting them. Each has a process
// named java that holds the ports of Nacos 2.x and passes HTTP and gRPC on to the backend, so that signals
// act on it as on a real one. TestMain must call [BeJava] first.
func Proxied(t testing.TB, n int, version string, backend Backend) []*Node {
	t.Helper()
	nodes, l := simulatedHomes(t, n, proxyEnv)
	for _, node := range nodes {
		node.External = true
	}
	if err := writeJar(filepath.Join(nodes[0].Home, "target/nacos-server.jar"), version); err != nil { // all link to it
		t.Fatal(err)
	}
	mux := http.NewServeMux()
	mux.Handle("/", backend)
	mux.HandleFunc(processPath, func(w http.ResponseWriter, r *http.Request) {
		exited := backend.Started(r.Host, r.FormValue("home"))
		defer exited()
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	server := &http.Server{Handler: mux, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return nodes
}

// writeJar writes a jar that has nothing but its version.
func writeJar(name, version string) error {
	var data bytes.Buffer
	jar := zip.NewWriter(&data)
	_, err := jar.Create("BOOT-INF/lib/nacos-config-" + version + ".jar")
	return errors.Join(err, jar.Close(), os.WriteFile(name, data.Bytes(), 0o644))
}

// runProxy runs the process of a node until the test ends.
func runProxy(socket string) error {
	home := machine.Command{Args: os.Args}.Java().SystemProperty("nacos.home")
	settings, err := properties.LoadFile(filepath.Join(home, "conf/application.properties"), properties.ISO_8859_1)
	if err != nil {
		return err
	}
	var web net.Listener
	for _, offset := range []int{-1000, 1000, 1001, 0} {
		port := strconv.Itoa(settings.MustGetInt("server.port") + offset)
		if web, err = net.Listen("tcp", net.JoinHostPort(settings.MustGetString("server.address"), port)); err != nil {
			return fmt.Errorf("%s: %w", "Nacos failed to start", err)
		}
		defer web.Close()
		if offset >= 1000 {
			go forward(web, socket)
		}
	}
	client := http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", socket)
	}}}
	resp, err := client.Get("http://" + web.Addr().String() + processPath + "?home=" + url.QueryEscape(home))
	if err != nil {
		return err
	}
	go func() {
		_, _ = io.Copy(io.Discard, resp.Body)
		web.Close()
	}()
	return forward(web, socket)
}

// forward connects a listener's clients to the backend, to which its own address shows theirs.
func forward(l net.Listener, socket string) error {
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		from := &net.UnixAddr{Net: "unix", Name: fmt.Sprint("@", time.Now().UnixNano(), "_", conn.RemoteAddr())}
		backend, err := net.DialUnix("unix", from, &net.UnixAddr{Net: "unix", Name: socket})
		if err != nil {
			return err
		}
		go pipe(conn, backend)
		go pipe(backend, conn)
	}
}

func pipe(to, from net.Conn) {
	_, _ = io.Copy(to, from)
	to.Close()
}
