package grpc

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
)

// authorize authenticates the sender of a request and checks its permission on exactly the
// resources that the request touches. As in Nacos, each request carries its own credentials;
// no decision is cached per connection.
func (c *client) authorize(ctx context.Context, action auth.Action, kind string, r *request) error {
	control := c.server.cfg.Access
	if !control.Required() {
		return c.checkOrigin(ctx)
	}
	cred := access.Credentials{From: c.transport.remote.Addr()}
	if token, ok := strings.CutPrefix(r.header("Authorization"), "Bearer "); ok {
		cred.Token = []byte(strings.TrimSpace(token))
	} else if cred.Token = []byte(strings.TrimSpace(r.header("accessToken"))); len(cred.Token) == 0 {
		cred.User, cred.Password = r.header("username"), r.header("password")
	}
	caller, err := control.Authenticate(ctx, cred)
	if err == nil && !caller.Admin() && !isMCP(kind) {
		err = r.permitted(caller, action, kind)
	}
	if err != nil {
		control.AuditDenial(caller.Name, cred.From, kind, err)
		if !r.partlyDenied {
			return err
		}
	}
	id := caller.Identity()
	r.caller, r.user, r.accountID, r.bearer = caller, id.User, id.AccountID, id.Bearer
	if last := c.account.Load(); last == nil || last.AccountID != id.AccountID {
		c.switchAccount(id)
	}
	return nil
}

// checkOrigin returns an error if protected mode rejects the peer, or a client that the peer names as a proxy.
func (c *client) checkOrigin(ctx context.Context) error {
	control := c.server.cfg.Access
	if !control.Protected() {
		return nil
	}
	for _, value := range metadata.ValueFromIncomingContext(ctx, "x-forwarded-for") {
		if err := control.CheckForwarded(value); err != nil {
			return err
		}
	}
	return control.CheckPeer(c.transport.remote.Addr())
}

// switchAccount records the account of an authorized request. If the user's earlier tokens have
// ended, so have their subscriptions: the client must reconnect to renew them. A reset before it has
// valid credentials would cost it its instances.
func (c *client) switchAccount(id auth.Identity) {
	if last := c.account.Swap(&id); last != nil && last.User == id.User && last.AccountID != id.AccountID {
		c.reset("", "")
	}
}

// account returns the authenticated account. It is zero if authentication is off.
func (r *request) account() auth.Identity {
	return auth.Identity{User: r.user, AccountID: r.accountID, Bearer: r.bearer}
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
	if kind == typeList { // the list is filtered
		if !caller.CanList(r.listed()) {
			return &auth.MissingPermission{Action: auth.Read, Resource: r.listed()}
		}
		return nil
	}
	objects, err := r.resources(kind)
	count := len(objects)
	denied := slices.DeleteFunc(objects, func(o auth.Resource) bool { return caller.Allows(action, o) })
	if err == nil && len(denied) > 0 {
		r.partlyDenied = len(denied) < count // only a batch of listeners has several
		return &auth.MissingPermission{Action: action, Resource: denied[0]}
	}
	return err
}

// listed returns what a request for a list of services covers.
func (r *request) listed() auth.Resource {
	ns, group := r.group()
	return auth.Resource{Namespace: ns, Group: group, Name: "*"}
}

// resources returns the resources that a request touches: a service, or configs.
func (r *request) resources(kind string) ([]auth.Resource, error) {
	switch kind {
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

// canRead reports whether an account may read a resource now. A subscription outlasts its request,
// but not the account.
func (s *Server) canRead(id auth.Identity, r auth.Resource) bool {
	if !s.cfg.Access.Required() {
		return true
	}
	accounts := s.cfg.Access.Accounts().For(id.Bearer)
	return accounts.Current(id) && accounts.Allows(id.User, auth.Read, r)
}
