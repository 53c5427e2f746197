package bridge

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
)

// The bridge compares users and permissions, but never writes them.

const (
	fieldRoles    = "roles"
	fieldPassword = "password hash"
)

// inspectAccounts returns the users or the permissions of both sides.
func (c *comparer) inspectAccounts(kind backup.Kind, remote iter.Seq2[*backup.Object, error]) ([]*object, error) {
	objects := map[string]*object{}
	for side, contents := range []iter.Seq2[*backup.Object, error]{remote, c.cfg.Contents.Contents(kind)} {
		for account, err := range contents {
			if errors.As(err, new(*backup.OmittedError)) {
				continue
			} else if err != nil {
				return nil, err
			}
			o := objects[account.ID()]
			if o == nil {
				o = &object{kind: KindPermission, name: account.ID()}
				objects[o.name] = o
			}
			fields := merge.Fields{}
			if u := account.User; u != nil { // not the hash itself, which would allow guessing the password
				o.kind, fields[fieldRoles], fields[fieldPassword] = KindUser, strings.Join(u.Roles, ","), configs.MD5(u.Hash)[:8]
			} else {
				o.Namespace, _, _ = strings.Cut(account.Permission.Resource, ":")
			}
			if side == 0 {
				o.Remote = fields
			} else {
				o.Local = fields
			}
		}
	}
	for _, o := range objects {
		o.blocked = "the bridge does not sync it" + c.importAdvice(o.State)
	}
	return slices.Collect(maps.Values(objects)), nil
}

// importAdvice names the command that copies what differs in an account, if there is one.
func (c *comparer) importAdvice(s merge.State) string {
	switch {
	case s.Remote == nil:
		return ""
	case s.Local != nil && s.Local[fieldPassword] != s.Remote[fieldPassword]:
		return "; " + c.settings.importCommand("users") + " --overwrite copies it, but also overwrites " +
			"all other users that differ: try it with --dry-run first"
	}
	return "; " + c.settings.importCommand("users,permissions") + " copies all that are missing"
}

// exemptAdministrators leaves this server's own administrators out of a comparison of users: it
// needs one before anything can be imported. own names them, because one that was imported and then
// deleted on the remote looks the same. If the remote has an administrator of that name, only the
// roles are compared, because salted hashes differ even for one password. hidden says so.
func exemptAdministrators(objects []*object) (rest []*object, own, hidden []string) {
	admin := func(f merge.Fields) bool { return slices.Contains(strings.Split(f[fieldRoles], ","), auth.AdminRole) }
	for _, o := range objects {
		if admin(o.Local) && o.Remote == nil {
			own = append(own, o.name)
			continue
		}
		if admin(o.Local) && admin(o.Remote) && o.Local[fieldPassword] != o.Remote[fieldPassword] {
			delete(o.Local, fieldPassword)
			hidden = append(hidden, fmt.Sprintf("whether administrator %s has the same password as on this server", o.name))
		}
		rest = append(rest, o)
	}
	slices.Sort(own)
	slices.Sort(hidden)
	return rest, own, hidden
}
