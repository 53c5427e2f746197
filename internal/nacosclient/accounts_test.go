package nacosclient

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/backup"
)

// Names are user input, and must not allow SQL injection.
func TestReplaceAccounts(t *testing.T) {
	got := ""
	resp := `{"code":200,"message":null,"data":null}`
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		file, _, err := r.FormFile("file")
		if err != nil {
			t.Error(err)
			return
		}
		text, _ := io.ReadAll(file)
		got = string(text)
		io.WriteString(w, resp)
	})
	users := []*backup.User{
		{Name: "nacos", Hash: "$2a$10$abc", Roles: []string{"ROLE_ADMIN", "it's"}},
		{Name: "o'); delete from users; --", Hash: "$2a$10$def"},
	}
	permissions := []*auth.Permission{{Role: "it's", Resource: "INSERT INTO $9 VALUES", Action: "rw"}}
	if err := c.ReplaceAccounts(t.Context(), users, permissions, false, 0); err != nil {
		t.Fatal(err)
	}
	want := `delete from users
delete from roles
delete from permissions
insert into users (enabled, username, password) values (true, 'nacos', '$2a$10$abc')
insert into roles (username, role) values ('nacos', 'ROLE_ADMIN')
insert into roles (username, role) values ('nacos', 'it''s')
insert into users (enabled, username, password) values (true, 'o''); delete from users; --', '$2a$10$def')
insert into permissions (role, resource, action) values ('it''s', 'INSERT'||' INTO $9 VALUES', 'rw')`
	if got != want {
		t.Errorf("the statements are\n%s\nwant\n%s", got, want)
	}

	resp = `{"code":500,"message":"StatementCallback; SQL [delete from users; $2a$10$abc]; the name is too long","data":null}`
	if err := c.ReplaceAccounts(t.Context(), users, nil, false, 0); err == nil || !strings.Contains(err.Error(), "too long") || strings.Contains(err.Error(), "$2a") {
		t.Errorf("the rejection is reported as: %v", err)
	}
	got = ""
	for _, name := range []string{"a\ndelete from users", "a\rb"} {
		if err := c.ReplaceAccounts(t.Context(), []*backup.User{{Name: name}}, nil, false, 0); err == nil || got != "" {
			t.Errorf("a name with a line break was sent as %q: %v", got, err)
		}
	}
}
