package http

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
)

// Changes are recorded with names and checksums. Content, registrations and reads are not.
func TestAudit(t *testing.T) {
	r, token := authRig(t, nil)
	writer, admin := "Authorization: Bearer "+token(accesstest.Writer), "Authorization: Bearer "+token(accesstest.Admin)
	const instance = "?serviceName=s&ip=127.0.0.5&port=80"
	var want []string
	for _, tc := range []struct{ method, path, form, header, want string }{
		{"POST", inst + instance, "", "", ""},
		{"PUT", inst + "/beat" + instance, "", "", ""},
		{"PATCH", inst + instance, "enabled=false&metadata=k%3Dv", "X-Forwarded-For: 127.0.0.9",
			"service s: PATCH /v1/ns/instance forwardedFor=127.0.0.9 serviceName=s ip=127.0.0.5 port=80 enabled=false metadataMd5=" + configs.MD5("k=v")},
		{"DELETE", inst + instance, "", pageHeader + ": console", "service s: DELETE /v1/ns/instance serviceName=s ip=127.0.0.5 port=80"},
		{"POST", configsPath, "dataId=a&group=g&content=x&port=secret", "", "config a: POST /v1/cs/configs group=g dataId=a contentMd5=" + configs.MD5("x")},
		{"GET", configsPath + "?dataId=a&group=g", "", "", ""},
		{"DELETE", "/v3/admin/cs/config?dataId=a&groupName=g", "", "", "config a: DELETE /v3/admin/cs/config groupName=g dataId=a"},
	} {
		headers := []string{writer}
		if tc.header != "" {
			headers = append(headers, tc.header)
		}
		if a := r.send(tc.method, tc.path, tc.form, headers...); a.code != 200 {
			t.Fatalf("%s %s: %v", tc.method, tc.path, a)
		}
		if tc.want != "" {
			want = append(want, accesstest.Writer+" "+tc.want)
		}
	}
	var resp struct {
		Data struct {
			Changes []struct {
				Username, Request string
				Target            struct{ Kind, Name string }
			}
		}
	}
	if a := r.send("GET", "/v1/console/changes", "", admin); json.Unmarshal([]byte(a.body), &resp) != nil {
		t.Fatal(a)
	}
	var got []string
	for _, c := range slices.Backward(resp.Data.Changes) {
		got = append(got, c.Username+" "+c.Target.Kind+" "+c.Target.Name+": "+strings.Replace(c.Request, contextPath, "", 1))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
