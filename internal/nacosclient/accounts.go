package nacosclient

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/backup"
)

const statementsPath = "/v1/cs/ops/data/removal"

// ReplaceAccounts has a Nacos that has a database of its own keep these users and permissions, and no
// others. Nacos often loses the statements before it has read them, and says so: then repeat it. That
// does no harm.
func (c *Client) ReplaceAccounts(ctx context.Context, users []*backup.User, permissions []*auth.Permission) error {
	statements, err := accountsSQL(users, permissions)
	if err != nil {
		return err
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("file", "accounts.sql")
	if err != nil {
		return err
	}
	_, err = io.WriteString(file, strings.Join(statements, "\n"))
	if err := errors.Join(err, form.Close()); err != nil {
		return err
	}
	answer, err := c.Do(ctx, http.MethodPost, statementsPath, nil, form.FormDataContentType(), body.Bytes())
	if err != nil {
		return err
	}
	var result struct {
		Code    int
		Message string
	}
	if err := c.understand(statementsPath, answer, &result); err != nil {
		return err
	}
	if result.Code != http.StatusOK {
		reason := result.Message[strings.LastIndex(result.Message, "]; ")+1:] // without the statements: they have hashes of passwords
		return &Refusal{Server: c.name, Path: statementsPath, Status: result.Code, Reason: reason}
	}
	return nil
}

// accountsSQL returns the statements after which Nacos's tables have these accounts and no others.
func accountsSQL(users []*backup.User, permissions []*auth.Permission) (statements []string, err error) {
	add := func(statement string, texts ...string) {
		quoted := make([]any, len(texts))
		for i, text := range texts {
			if strings.ContainsAny(text, "\r\n") { // Nacos reads a statement a line
				err = fmt.Errorf("a Java node cannot be given %q, which has a line break: remove this user, role or permission first", text)
			}
			quoted[i] = quote(text)
		}
		statements = append(statements, fmt.Sprintf(statement, quoted...))
	}
	add("delete from users")
	add("delete from roles")
	add("delete from permissions")
	for _, u := range users {
		add("insert into users (enabled, username, password) values (true, %s, %s)", u.Name, u.Hash)
		for _, role := range u.Roles {
			add("insert into roles (username, role) values (%s, %s)", u.Name, role)
		}
	}
	for _, p := range permissions {
		add("insert into permissions (role, resource, action) values (%s, %s, %s)", p.Role, p.Resource, p.Action)
	}
	return statements, err
}

// quote returns a text as SQL has it. Nacos rewrites what looks like the beginning of a statement in
// capital letters, also within a text. That can stop the whole database of a cluster.
func quote(text string) string {
	text = strings.ReplaceAll(text, "'", "''")
	return "'" + strings.ReplaceAll(text, "INSERT INTO", "INSERT'||' INTO") + "'"
}
