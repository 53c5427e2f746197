// Package replaytest replays responses recorded from Nacos, so that tests of client code need no
// Java.
package replaytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// recordedAddr is the address that the servers had during the recording.
const recordedAddr = "127.0.0.1:8848"

// Serve starts a server that replays the responses in file, keyed by path and query, and returns
// its address. That address replaces the recorded one in the responses. A key that starts with
// "404 " has that status.
func Serve(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var responses map[string]json.RawMessage
	if err := json.Unmarshal(text, &responses); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	address := ""
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, ok := responses[r.URL.RequestURI()]
		if !ok {
			if response, ok = responses["404 "+r.URL.RequestURI()]; !ok {
				http.NotFound(w, r)
				return
			}
			w.WriteHeader(http.StatusNotFound)
		}
		body := string(response)
		if text := ""; json.Unmarshal(response, &text) == nil { // a non-JSON body, stored as a string
			body = text
		}
		_, _ = w.Write([]byte(strings.ReplaceAll(body, recordedAddr, address)))
	}))
	t.Cleanup(s.Close)
	address = s.Listener.Addr().String()
	return address
}
