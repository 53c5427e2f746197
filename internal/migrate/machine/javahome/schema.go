package javahome

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"nactor/internal/sys/files"
)

// schemaFile has the statements that a node with embedded storage executes at every start.
const schemaFile = "conf/schema.sql"

// disabledPrefix has no semicolon, because Java splits the file at those before it removes comments.
const disabledPrefix = "-- Nactor copies the users in a rollback. Afterwards you may enable this again: "

var defaultAdminInsert = regexp.MustCompile(`(?m)^INSERT INTO (users|roles) .*;`)

// DisableDefaultAdmin makes the Java node of a home create no account in its embedded storage. With
// authentication, it then rejects all clients until it is given accounts, and never has the default
// password. That is the only way to make it reject configs.
func DisableDefaultAdmin(home string) error {
	return editSchema(home, func(sql string) string { return defaultAdminInsert.ReplaceAllString(sql, disabledPrefix+"$0") })
}

// EnableDefaultAdmin undoes [DisableDefaultAdmin].
func EnableDefaultAdmin(home string) error {
	return editSchema(home, func(sql string) string { return strings.ReplaceAll(sql, disabledPrefix, "") })
}

func editSchema(home string, edit func(string) string) error {
	name := filepath.Join(home, schemaFile)
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // Java uses the one in its jar
	}
	if err != nil {
		return err
	}
	old, err := os.ReadFile(name)
	next := edit(string(old))
	if err != nil || next == string(old) {
		return err
	}
	return files.WriteAtomic(name, []byte(next), info.Mode().Perm())
}
