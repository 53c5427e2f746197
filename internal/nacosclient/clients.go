package nacosclient

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/naming"
)

// clientsAPI reports which of a server's clients has registered what. Nacos has it since 2.2, and
// requires an administrator.
type clientsAPI struct {
	nacos3 // the v2 API has the same envelope
	path   string
}

func (c *Client) clients() clientsAPI { return clientsAPI{nacos3{c}, "/v2/ns/client"} }
func (n nacos3) clients() clientsAPI  { return clientsAPI{n, "/v3/admin/ns/client"} }

// persistentClient ends the ID of the client that Nacos derives from a persistent instance's address.
const persistentClient = "#false"

func persistentClientID(addr naming.Addr) string {
	return fmt.Sprintf("%s:%d%s", addr.IP, addr.Port, persistentClient)
}

// ids returns the client IDs that have a suffix.
func (a clientsAPI) ids(ctx context.Context, suffix string) ([]string, error) {
	var ids []string
	if err := a.getJSON(ctx, a.path+"/list", nil, &ids); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !strings.HasSuffix(id, suffix) }), nil
}

// published returns the services in which a client has instances: none if it is gone.
func (a clientsAPI) published(ctx context.Context, id string) (keys []naming.Key, err error) {
	var list []struct{ Namespace, NamespaceID, Group, GroupName, ServiceName string }
	err = a.getJSON(ctx, a.path+"/publish/list", url.Values{"clientId": {id}}, &list)
	for _, s := range list {
		keys = append(keys, naming.Key{Namespace: cmp.Or(s.Namespace, s.NamespaceID), Group: cmp.Or(s.Group, s.GroupName), Name: s.ServiceName})
	}
	return keys, ignoreNotFound(err)
}
