package grpc

import (
	"context"
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
)

// authorize authenticates the sender of a request and checks its permission on exactly the
// resources that the request touches. As in Nacos, each request carries its own credentials;
// nothing is cached per connection.
func (c *client) authorize(ctx context.Context, action auth.Action, kind string, r *request) error {
	control := c.server.cfg.Access
	if !control.Required() {
		return nil
	}
	cred := access.Credentials{From: c.transport.remote.Addr()}
	if token, ok := strings.CutPrefix(r.header("Authorization"), "Bearer "); ok {
		cred.Token = []byte(strings.TrimSpace(token))
	} else if cred.Token = []byte(strings.TrimSpace(r.header("accessToken"))); len(cred.Token) == 0 {
		cred.User, cred.Password = r.header("username"), r.header("password")
	}
	caller, err := control.Authenticate(ctx, cred)
	if err == nil && !caller.Admin() {
		err = r.permitted(caller, action, kind)
	}
	if err != nil {
		control.AuditDenial(caller.Name, cred.From, kind, err)
		return err
	}
	r.user = caller.Name
	return nil
}

// permitted returns an error unless the caller may make the request. A fuzzy watch needs any
// permission in its namespace; each name is checked when it is pushed.
func (r *request) permitted(caller access.Caller, action auth.Action, kind string) error {
	if kind == typeConfigWatch || kind == typeServiceWatch {
		p, err := parsePattern(r.Pattern)
		if err == nil && r.WatchType != opCancelWatch && !caller.CanAccessNamespace(p.namespace) {
			return auth.ErrNotAllowed
		}
		return err
	}
	objects, err := r.resources(kind)
	if err == nil && slices.ContainsFunc(objects, func(o auth.Resource) bool { return !caller.Allows(action, o) }) {
		return auth.ErrNotAllowed
	}
	return err
}

// resources returns the resources that a request touches: a service, "*" in the group for a list
// request, or configs.
func (r *request) resources(kind string) ([]auth.Resource, error) {
	switch kind {
	case typeList:
		ns, group := r.group()
		return []auth.Resource{{Namespace: ns, Group: group, Name: "*"}}, nil
	case typeConfigListen:
		var all []auth.Resource
		for _, l := range r.Listens {
			all = append(all, l.resource())
		}
		return all, nil
	case typeConfigQuery, typeConfigPublish, typeConfigRemove:
		return []auth.Resource{r.configName.resource()}, nil
	}
	key, err := r.key()
	return []auth.Resource{resource(key)}, err
}

func resource(k naming.Key) auth.Resource {
	return auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}
}

// canRead reports whether a user is still allowed to read what it subscribed to.
func (s *Server) canRead(user string, r auth.Resource) bool {
	return !s.cfg.Access.Required() || s.cfg.Access.Accounts().Allows(user, auth.Read, r)
}
