package grpc

import (
	"context"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// authorize authenticates the sender of a request and checks its permission on exactly the
// resources that the request touches. As in Nacos, each request carries its own credentials;
// nothing is cached per connection.
func (c *client) authorize(ctx context.Context, action auth.Action, in *grpcpb.Payload, r *request) error {
	control := c.server.cfg.Access
	if !control.Required() {
		return nil
	}
	h := in.GetMetadata().GetHeaders()
	cred := access.Credentials{From: c.transport.remote.Addr()}
	if token, ok := strings.CutPrefix(h["Authorization"], "Bearer "); ok {
		cred.Token = []byte(strings.TrimSpace(token))
	} else if cred.Token = []byte(strings.TrimSpace(h["accessToken"])); len(cred.Token) == 0 {
		cred.User, cred.Password = h["username"], h["password"]
	}
	caller, err := control.Authenticate(ctx, cred)
	if err == nil && !caller.Admin() {
		var objects []auth.Resource
		objects, err = r.resources(in.GetMetadata().GetType())
		for _, o := range objects {
			if err == nil && !caller.Allows(action, o) {
				err = auth.ErrNotAllowed
			}
		}
	}
	if err != nil {
		control.AuditDenial(caller.Name, cred.From, in.GetMetadata().GetType(), err)
		return err
	}
	r.user = caller.Name
	return nil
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

// canRead reports whether a user is still allowed to read a service it subscribed to.
func (s *Server) canRead(user string, key naming.Key) bool {
	return !s.cfg.Access.Required() || s.cfg.Access.Accounts().Allows(user, auth.Read, resource(key))
}
