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
	"time"

	"nactor/internal/auth"
	"nactor/internal/backup"
)

const statementsPath = "/v1/cs/ops/data/removal"

// ReplaceAccounts replaces all users, roles and permissions of a Nacos that uses embedded storage.
// Nacos often loses the uploaded statements before reading them and reports an error; the call is
// idempotent, so retry it. secures means that this ends the default password, after lag; see [Client.Clock].
func (c *Client) ReplaceAccounts(
	ctx context.Context, users []*backup.User, permissions []*auth.Permission, secures bool, lag time.Duration,
) error {
	statements, err := accountsSQL(users, permissions)
	if err != nil {
		return err
	}
	if secures {
		statements = append(statements, fmt.Sprintf("insert into his_config_info (id, data_id, group_id, gmt_modified) values "+
			"(0, %s, 'nactor', {fn timestampadd(SQL_TSI_SECOND, %d, current_timestamp)})", quote(securedMarker), int(lag.Seconds())))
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
	resp, err := c.Do(ctx, http.MethodPost, statementsPath, nil, form.FormDataContentType(), body.Bytes())
	if err != nil {
		return err
	}
	var result struct {
		Code    int
		Message string
	}
	if err := c.decode(statementsPath, resp, &result); err != nil {
		return err
	}
	if result.Code != http.StatusOK {
		reason := result.Message[strings.LastIndex(result.Message, "]; ")+1:] // drop the statements: they contain password hashes
		return &StatusError{Server: c.name, Path: statementsPath, Status: result.Code, Reason: reason}
	}
	return nil
}

// accountsSQL returns the statements that replace the contents of Nacos's account tables.
func accountsSQL(users []*backup.User, permissions []*auth.Permission) (statements []string, err error) {
	add := func(statement string, args ...string) {
		quoted := make([]any, len(args))
		for i, value := range args {
			if strings.ContainsAny(value, "\r\n") { // Nacos reads one statement per line
				err = fmt.Errorf("cannot send %q to a Java node because it contains a line break: "+
					"remove this user, role or permission first", value)
			}
			quoted[i] = quote(value)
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

// quote returns a SQL string literal. It splits "INSERT INTO", because Nacos rewrites that in upper
// case even inside a literal, which can halt the database of the whole cluster.
func quote(value string) string {
	value = strings.ReplaceAll(value, "'", "''")
	return "'" + strings.ReplaceAll(value, "INSERT INTO", "INSERT'||' INTO") + "'"
}
