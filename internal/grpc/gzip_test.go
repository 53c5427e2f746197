package grpc

//lint:file-ignore SA1019 the alternative to these options registers gzip for the server too

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"

	"nactor/internal/naming"
)

// countingGzip counts the messages that a client decompresses.
type countingGzip struct {
	grpc.Decompressor
	messages atomic.Int32
}

func (c *countingGzip) Do(r io.Reader) ([]byte, error) {
	c.messages.Add(1)
	return c.Decompressor.Do(r)
}

// acceptEncoding advertises encodings in each call, as credentials would add a token.
type acceptEncoding string

func (a acceptEncoding) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"grpc-accept-encoding": string(a)}, nil
}

func (acceptEncoding) RequireTransportSecurity() bool { return false }

func TestLargeListIsCompressed(t *testing.T) {
	for _, tt := range []struct {
		name      string
		enabled   bool
		accepts   acceptEncoding
		instances int
		want      int32 // of a query's response, a subscription's, and a push
	}{
		{"Java", true, "gzip", 100, 3},
		{"Python", true, "identity, deflate, gzip", 100, 3},
		{"no encoding", true, "", 100, 0},
		{"another encoding", true, "zstd", 100, 0},
		{"small list", true, "gzip", 20, 0},
		{"turned off", false, "gzip", 100, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newMemRig(t, func(c *Config) { c.Compress = tt.enabled })
				key := naming.Key{Namespace: naming.DefaultNamespace, Group: "g", Name: "orders"}
				for i := range tt.instances {
					in := &naming.Instance{IP: fmt.Sprint("10.0.0.", i), Port: 80, Cluster: "c", Weight: 1, Enabled: true, Healthy: true, Ephemeral: true}
					if _, err := r.Do(t.Context(), key, naming.Register{Instance: in}); err != nil {
						t.Fatal(err)
					}
				}
				inflater := &countingGzip{Decompressor: grpc.NewGZIPDecompressor()}
				p := r.dial(grpc.WithDecompressor(inflater), grpc.WithPerRPCCredentials(tt.accepts))
				p.open()
				p.send(typeSetup, `{"clientVersion":"Test:v1","abilityTable":{}}`)
				if kind, _ := p.awaitPush(); kind != typeSetupAck { // a plain message on the same stream
					t.Fatalf("the first message is a %s, want a %s", kind, typeSetupAck)
				}
				for _, kind := range []string{typeQuery, typeSubscribe} {
					_, body := p.call(kind, `{`+orders+`,"subscribe":true}`)
					if got := strings.Count(body, `"ip":`); got != tt.instances {
						t.Errorf("%s returns %d instances, want %d", kind, got, tt.instances)
					}
				}
				_, push := p.awaitPush()
				if got := len(push["serviceInfo"].(map[string]any)["hosts"].([]any)); got != tt.instances {
					t.Errorf("the push has %d instances, want %d", got, tt.instances)
				}
				if got := inflater.messages.Load(); got != tt.want {
					t.Errorf("%d messages were compressed, want %d", got, tt.want)
				}
			})
		})
	}
}
