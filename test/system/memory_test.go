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
	"nactor/test/proctest"
)

// However many large requests come, a server takes no more memory than it may, and heartbeats go on meanwhile. Without a
// budget each of these would take several times as much.
func TestMemory(t *testing.T) {
	proctest.Long(t)
	const soft, hard = 64 << 20, 200 << 20 // the second has room for files that are mapped, and for what is not collected yet
	s := proctest.Spec{
		Mode: "standalone", Addr: fmt.Sprintf("127.0.0.1:%d", proctest.FreePort(t)), Home: t.TempDir(), Env: []string{fmt.Sprintf("GOMEMLIMIT=%d", soft)},
	}.Launch(t)
	if err := s.Ready(proctest.Timeout); err != nil {
		t.Fatal(err)
	}
	c := newClient(t, s.Addr)
	c.must(http.MethodPost, "/nacos/v1/ns/instance", instance("steady", 1))
	over, beats := make(chan struct{}), sync.WaitGroup{}
	beats.Go(func() {
		for {
			if code, body, err := c.do(http.MethodPut, "/nacos/v1/ns/instance/beat", instance("steady", 1)); err != nil || code != http.StatusOK {
				t.Errorf("a heartbeat: %d %s %v", code, body, err)
			}
			select {
			case <-over:
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
	largeMetadata(t, s.Addr)
	unfinishedMessages(t, s.Addr)
	text, names := strings.Repeat("x", 1<<20), strings.Builder{}
	for i := range 10_000 {
		fmt.Fprintf(&names, "name-%d\x02g\x02\x01", i)
	}
	flood(t, s.Addr, "/nacos/v1/cs/configs", 40, func(i int) url.Values {
		return url.Values{"dataId": {strconv.Itoa(i)}, "group": {"g"}, "content": {text}}
	})
	flood(t, s.Addr, "/nacos/v1/cs/configs/listener", 40, func(int) url.Values { return url.Values{"Listening-Configs": {names.String()}} })
	close(over)
	beats.Wait()
	if runtime.GOOS != "linux" {
		return
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	_, most, _ := strings.Cut(string(status), "VmHWM:")
	most, _, _ = strings.Cut(strings.TrimSpace(most), " ")
	if kb, err := strconv.Atoi(most); err != nil || kb<<10 > hard {
		t.Errorf("the server took %s KB of memory, %v", most, err)
	} else {
		t.Logf("the server took %d MB of memory", kb>>10)
	}
}

// unfinishedMessages begins messages over gRPC that have no end.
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
		t.Errorf("%d of 40 unfinished messages of 10 MB are refused", n)
	}
}

// flood sends large requests at once. Some are taken, or held for longer than this waits; the others are rejected.
func flood(t *testing.T, addr, path string, n int, params func(i int) url.Values) {
	t.Helper()
	var all sync.WaitGroup
	var mu sync.Mutex
	answers := map[int]int{}
	impatient := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for i := range n {
		req, err := http.NewRequest(http.MethodPost, "http://"+addr+path, strings.NewReader(params(i).Encode()))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		req.Header.Set("Long-Pulling-Timeout", "30000")
		all.Go(func() {
			code := http.StatusOK
			if resp, err := impatient.Do(req); err == nil {
				code = resp.StatusCode
				resp.Body.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			answers[code]++
		})
	}
	all.Wait()
	if answers[http.StatusOK] == 0 || answers[http.StatusServiceUnavailable] == 0 || len(answers) > 2 {
		t.Errorf("%d requests for %s at once are answered with %v", n, path, answers)
	}
}

// largeMetadata imports an archive of some KB whose metadata unpacks to 16 MB of values.
func largeMetadata(t *testing.T, addr string) {
	t.Helper()
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for name, text := range map[string]string{"G/a": "x", ".metadata.yml": "metadata: [" + strings.Repeat("{},", 5_500_000) + "]"} {
		f, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(f, text)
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
	if text, err := io.ReadAll(resp.Body); err != nil || resp.StatusCode == http.StatusOK {
		t.Errorf("an archive with large metadata: %d %s %v", resp.StatusCode, text, err)
	}
}
