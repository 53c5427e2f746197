package nacosclient

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/backup"
	"nactor/internal/naming"
)

func TestServiceNotFound(t *testing.T) {
	for _, tt := range []struct {
		status int
		reason string
		want   bool
	}{
		{404, "service G@@s is not found!", true},
		{404, "server error: cluster east is not found!", true},
		{400, "service not exist: service not found, namespace: public, serviceName: G@@s", true},
		{404, "service G@@other is not found!", false},
		{403, "user not found!", false},
		{403, "service G@@s is not found!", false},
		{404, "404 page not found", false},
	} {
		if got := ServiceNotFound(&StatusError{Status: tt.status, Reason: tt.reason}, naming.Key{Group: "G", Name: "s"}); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

// Go would follow the redirect with a GET, whose success would pass for that of the DELETE.
func TestRedirectIsAnError(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/final" {
			http.Redirect(w, r, "/final", http.StatusMovedPermanently)
		}
	})
	if _, err := c.Send(t.Context(), http.MethodDelete, configsPath, nil); err == nil || !strings.Contains(err.Error(), "redirects to http://"+c.Name()+"/final") {
		t.Error(err)
	}
}

// An address may be that of a proxy with /nacos below it, or include another context path.
func TestContextPath(t *testing.T) {
	for _, tt := range []struct{ address, path string }{{"", "/nacos"}, {"/nacos/", "/nacos"}, {"/proxy", "/proxy/nacos"}, {"/registry", "/registry"}, {"", ""}} {
		server := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if !strings.HasPrefix(r.URL.Path, tt.path+"/v1/") {
				http.NotFound(w, r)
				return
			}
			w.Write([]byte(`{"version":"2.5.1"}`))
		})
		c := New(server.Name()+tt.address, Options{})
		_, err := c.State(t.Context())
		if err == nil {
			_, err = c.Get(t.Context(), configsPath, nil)
		}
		if c.Close(); err != nil {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}

// The tables have the ciphertext with its key. The admin API has the plaintext, which is never
// exported.
func TestEncryptedConfigWithoutGRPC(t *testing.T) {
	for tables, want := range map[bool]string{true: "CIPHERTEXT KEY", false: "config public/G/cipher-a: it is encrypted"} {
		c := serve(t, func(w http.ResponseWriter, r *http.Request) {
			q, resp := r.URL.Query(), `{"code":200,"data":[]}`
			switch {
			case strings.HasSuffix(r.URL.Path, "/namespaces"):
				resp = `{"code":200,"data":[{"namespace":"","type":0}]}`
			case strings.HasSuffix(r.URL.Path, "/names"):
				resp = `{"services":{}}`
			case q.Has("sql") && tables:
				if strings.Contains(q.Get("sql"), "* FROM config_info ") {
					resp = `{"code":200,"data":[{"DATA_ID":"cipher-a","GROUP_ID":"G","CONTENT":"CIPHERTEXT","ENCRYPTED_DATA_KEY":"KEY"}]}`
				}
			case q.Has("search"):
				resp = `{"totalCount":1,"pageItems":[{"dataId":"cipher-a","group":"G"}]}`
			case q.Has("show"):
				resp = `{"content":"plaintext","md5":"of the ciphertext","encryptedDataKey":"KEY"}`
			default:
				http.NotFound(w, r)
				return
			}
			w.Write([]byte(resp))
		})
		for o, err := range c.Contents(t.Context(), backup.Configs) {
			got := ""
			if errors.As(err, new(*backup.OmittedError)) {
				got = err.Error()
			} else if err == nil {
				got = o.Config.Content + " " + o.Config.EncryptedDataKey
			}
			if !strings.HasPrefix(got, want) && !strings.HasPrefix(got, "tag gray releases") {
				t.Errorf("tables %v: got %q, %v", tables, got, err)
			}
		}
	}
}
