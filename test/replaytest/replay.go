// Package replaytest serves what real servers have answered, so that tests of whoever asks them need no Java.
package replaytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

// was is the address of the servers when their answers were recorded.
const was = "127.0.0.1:8848"

// Serve starts a server that knows the answers in a file, by path and query, and returns its address. They name that
// address as their own.
func Serve(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var answers map[string]json.RawMessage
	if err := json.Unmarshal(text, &answers); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	address := ""
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer, ok := answers[r.URL.RequestURI()]
		if !ok {
			http.NotFound(w, r)
			return
		}
		body := string(answer)
		if text := ""; json.Unmarshal(answer, &text) == nil { // it was no JSON
			body = text
		}
		_, _ = w.Write([]byte(strings.ReplaceAll(body, was, address)))
	}))
	t.Cleanup(s.Close)
	address = s.Listener.Addr().String()
	return address
}
