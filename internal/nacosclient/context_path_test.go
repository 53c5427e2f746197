package nacosclient

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestContextPathOption(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) }))
	defer server.Close()
	for path, want := range map[string]string{"": "/nacos/v1/a", "/": "/v1/a", "/registry": "/registry/v1/a"} {
		c := New(server.URL, Options{ContextPath: path})
		got, err := c.Get(t.Context(), "/v1/a", nil)
		c.Close()
		if string(got) != want {
			t.Errorf("%q: %s, %v", path, got, err)
		}
	}
}
