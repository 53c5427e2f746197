package rolling

import (
	"context"
	"errors"
	"net/url"

	"nactor/internal/auth"
	"nactor/internal/migrate/machine"
	api "nactor/internal/nacosclient"
)

// checkOpen returns an error if a Java node requires a login although this home's settings do not.
// Its replacement would be open to everyone.
func (n *localNode) checkOpen(ctx context.Context, java string) error {
	if n.Config.Access.Required {
		return nil
	}
	c := n.newClient(java, api.Options{Timeout: requestTimeout})
	defer c.Close()
	if !c.RequiresLogin(ctx) {
		return nil // other checks report a node that does not respond
	}
	return errors.New("the Java nodes require authentication, but the settings of this home do not turn it on: " +
		"add nacos.core.auth.enabled=true to conf/application.properties on all machines")
}

// checkAuth returns an error if a Java node rejects tokens signed with this home's key. Clients
// would then get tokens that only some nodes accept.
func (n *localNode) checkAuth(ctx context.Context, java string) error {
	if !n.Config.Access.Required {
		return nil
	}
	const users = "/v1/auth/users"
	_, err := n.clientFor(java).Get(ctx, users, url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	if !machine.IsKeyRejected(err) {
		return n.clientFor(java).explain(err)
	}
	if n.JavaAccepts(ctx, java, auth.DecodeSecret(auth.DefaultNacosSecret), users) {
		return errors.New("the Java nodes use Nacos's built-in token secret key, " +
			"because conf/application.properties did not set another one. Add it to that file on all machines: " +
			"nacos.core.auth.default.token.secret.key=" + auth.DefaultNacosSecret +
			". Set the new key as nacos.core.auth.plugin.nacos.token.secret.key")
	}
	return errors.New("the Java nodes use a different token secret key than conf/application.properties has: restore the old " +
		"nacos.core.auth.default.token.secret.key in that file, and add the new one as nacos.core.auth.plugin.nacos.token.secret.key")
}
