package wire

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"nactor/internal/naming"
)

// pods returns a view of n instances in two clusters, like those of an application on Kubernetes.
func pods(n int) *naming.View {
	var list []*naming.Instance
	for i := range n {
		pod := fmt.Sprintf("orders-7c9d5b6f48-%.3x", sha256.Sum256(fmt.Append(nil, i)))
		metadata := map[string]string{"preserved.register.source": "SPRING_CLOUD", "pod": pod}
		list = append(list, instance(fmt.Sprintf("10.9.%d.%d", i*7%250, i/2), fmt.Sprint("c", i%2), true, naming.MetadataOf(metadata).Pairs()...))
	}
	return view(list...)
}

func TestGzipAroundMakesOneMember(t *testing.T) {
	r := hosts(pods(500), formatHosts, Query{})
	if got, limit := len(r.Deflated()), len(r.Bytes)/15; got > limit {
		t.Errorf("%d bytes are compressed to %d, want at most %d", len(r.Bytes), got, limit)
	}
	for _, size := range []int{0, 1, 1<<16 - 1, 1 << 16} {
		before := bytes.Repeat([]byte("b"), size)
		after := bytes.Repeat([]byte("a"), size)
		head, tail := GzipAround(before, r.Bytes, after)
		in := bytes.NewReader(slices.Concat(head, r.Deflated(), tail))
		z, err := gzip.NewReader(in)
		if err != nil {
			t.Fatal(err)
		}
		z.Multistream(false)
		got, err := io.ReadAll(z)
		if want := slices.Concat(before, r.Bytes, after); err != nil || !bytes.Equal(got, want) || in.Len() > 0 {
			t.Errorf("%d bytes on each side: got %d bytes, %d left over, error %v; want the %d original bytes", size, len(got), in.Len(), err, len(want))
		}
	}
}

func TestHostsAreCompressedOnce(t *testing.T) {
	v := pods(500)
	blocks := make([]*byte, 16)
	var wg sync.WaitGroup
	for i := range blocks {
		wg.Go(func() { blocks[i] = &hosts(v, formatHosts, Query{HealthyOnly: i%2 == 0}).Deflated()[0] })
	}
	wg.Wait()
	if got := slices.Compact(blocks); len(got) != 1 {
		t.Errorf("concurrent readers got the compressed forms %v, want one", got)
	}
}

func TestWhichHostsAreCompressed(t *testing.T) {
	var noise []byte
	for i := range 1000 {
		sum := sha256.Sum256(fmt.Append(nil, i))
		noise = base64.StdEncoding.AppendEncode(noise, sum[:])
	}
	for _, tt := range []struct {
		name     string
		view     *naming.View
		clusters string
		want     bool
	}{
		{"large", pods(50), "", true},
		{"filtered", pods(100), "c0", true},
		{"small", pods(20), "", false},
		{"unknown", nil, "", false},
		{"filter too long to cache", pods(100), "c0," + strings.Repeat("x", 300), false},
		{"incompressible", view(instance("1.1.1.1", "a", true, naming.MetadataOf(map[string]string{"key": string(noise)}).Pairs()...)), "", false},
	} {
		var gap Gap
		plain := AppendHosts(nil, tt.view, Query{Clusters: tt.clusters, Gap: &gap})
		if got := gap.Hosts.Deflated != nil && gap.Hosts.Deflated() != nil; got != tt.want || (gap.Hosts.Bytes != nil) != (len(plain) == 0) {
			t.Errorf("%s: compressed is %t with %d plain bytes, want %t", tt.name, got, len(plain), tt.want)
		}
	}
}
