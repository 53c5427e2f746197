//go:build ci || full

package system

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/grpc/grpctest"
	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// A flood of large requests does not push the server over its memory limit, and heartbeats keep
// working. Without a memory budget, each of these floods would use several times the limit.
// Overload protection is off, so that the budget alone must hold. It would reject new clients and
// listeners whenever a GC cycle meets a flood; test/overload covers it.
func TestMemory(t *testing.T) {
	tier.Full(t)
	const soft, hard = 64 << 20, 200 << 20 // hard allows for mapped files and uncollected garbage
	s := proctest.Spec{
		Mode: "standalone", Addr: fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t)), Home: t.TempDir(), Env: []string{fmt.Sprintf("GOMEMLIMIT=%d", soft)},
		Args: []string{"--set", "nactor.admission.enabled=false"},
	}.Launch(t)
	if err := s.Ready(proctest.Timeout); err != nil {
		t.Fatal(err)
	}
	c := newClient(t, s.Addr)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("steady", 1))
	done, beats := make(chan struct{}), sync.WaitGroup{}
	defer beats.Wait()
	defer close(done)
	beats.Go(func() {
		for {
			if code, body, err := c.do(http.MethodPut, "/nacos/v1/ns/instance/beat", instance("steady", 1)); err != nil || code != http.StatusOK {
				t.Errorf("a heartbeat: %d %s %v", code, body, err)
			}
			select {
			case <-done:
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
	largeMetadata(t, s.Addr)
	unfinishedMessages(t, s.Addr)
	content, names := strings.Repeat("x", 1<<20), strings.Builder{}
	for i := range 10_000 {
		fmt.Fprintf(&names, "name-%d\x02g\x02\x01", i)
	}
	flood(t, s.Addr, "/nacos/v1/cs/configs", 40, func(i int) url.Values {
		return url.Values{"dataId": {strconv.Itoa(i)}, "group": {"g"}, "content": {content}}
	})
	flood(t, s.Addr, "/nacos/v1/cs/configs/listener", 40, func(int) url.Values { return url.Values{"Listening-Configs": {names.String()}} })
	if runtime.GOOS != "linux" {
		return
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	peak, _, _ = strings.Cut(strings.TrimSpace(peak), " ")
	if kb, err := strconv.Atoi(peak); err != nil || kb<<10 > hard {
		t.Errorf("the server used %s KB of memory, %v", peak, err)
	} else {
		t.Logf("the server used %d MB of memory", kb>>10)
	}
}

// unfinishedMessages starts gRPC messages and never finishes them.
func unfinishedMessages(t *testing.T, addr string) {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpctest.SendPartial(net.JoinHostPort(host, strconv.Itoa(n+1000)), 40, 10<<20)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if n := conn.Rejected(); n < 39 {
		t.Errorf("%d of 40 unfinished messages of 10 MB were rejected", n)
	}
}

// flood sends n large requests at once. Some must succeed or outlast the client's timeout, as long
// polls do. The others must be rejected with 503.
func flood(t *testing.T, addr, path string, n int, params func(i int) url.Values) {
	t.Helper()
	var wg sync.WaitGroup
	var mu sync.Mutex
	statuses := map[int]int{}
	client := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for i := range n {
		req, err := http.NewRequest(http.MethodPost, "http://"+addr+path, strings.NewReader(params(i).Encode()))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Long-Pulling-Timeout", "30000")
		wg.Go(func() {
			code := http.StatusOK
			if resp, err := client.Do(req); err == nil {
				code = resp.StatusCode
				resp.Body.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			statuses[code]++
		})
	}
	wg.Wait()
	if statuses[http.StatusOK] == 0 || statuses[http.StatusServiceUnavailable] == 0 || len(statuses) > 2 {
		t.Errorf("%d concurrent requests for %s got statuses %v", n, path, statuses)
	}
}

// largeMetadata imports an archive of a few KB whose metadata decompresses to 16 MB.
func largeMetadata(t *testing.T, addr string) {
	t.Helper()
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for name, content := range map[string]string{"G/a": "x", ".metadata.yml": "metadata: [" + strings.Repeat("{},", 5_500_000) + "]"} {
		f, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(f, content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	body := fmt.Sprintf("--B\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n%s\r\n--B--\r\n", archive.Bytes())
	resp, err := http.Post("http://"+addr+"/nacos/v1/cs/configs?import=true&namespace=&policy=OVERWRITE", "multipart/form-data; boundary=B", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if content, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode == http.StatusOK {
		t.Errorf("an archive with large metadata: %d %s %v", resp.StatusCode, content, err)
	}
}
