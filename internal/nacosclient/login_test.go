package nacosclient

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestLogin(t *testing.T) {
	for _, tt := range []struct {
		name            string
		status          int
		body            string
		want            Session
		err             string
		defaultPassword bool
	}{
		{"accepted", 200, `{"accessToken":"t","tokenTtl":18000,"globalAdmin":true}`, Session{"t", 18000, true, ""}, "", true},
		{"rejected", 403, "unknown user!", Session{}, "403 Forbidden: unknown user!", false},
		{"other format", 200, `{"code":200,"data":"Bearer t"}`, Session{}, "sent no token", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.RequestURI() != "/nacos/v1/auth/users/login" || r.PostFormValue("username") != "nacos" || r.PostFormValue("password") != "nacos" {
					t.Errorf("request %s with form %v", r.URL, r.PostForm)
				}
				w.WriteHeader(tt.status)
				io.WriteString(w, tt.body)
			}))
			defer s.Close()
			c := New(s.URL, Options{})
			defer c.Close()
			got, err := c.Login(t.Context(), "nacos", "nacos")
			if got != tt.want || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
				t.Errorf("Login = %+v, %v", got, err)
			}
			if got := c.HasDefaultPassword(t.Context()); got != tt.defaultPassword {
				t.Errorf("HasDefaultPassword = %v", got)
			}
		})
	}
}
