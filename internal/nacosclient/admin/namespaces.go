package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"nactor/internal/adminapi"
	"nactor/internal/configs/grep"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

const namespacesPath = "/v1/console/namespaces"

// Namespace is a namespace as the API returns it and --json prints it.
type Namespace struct {
	ID          string `json:"namespace"`
	Name        string `json:"namespaceShowName"`
	Description string `json:"namespaceDesc"`
	Services    int    `json:"serviceCount"`
	Configs     int    `json:"configCount"`
}

// Namespaces returns those in which the caller has a permission. One that clients use, but that was
// never created, has no name.
func (c *Client) Namespaces(ctx context.Context) ([]Namespace, error) {
	var list, usage struct{ Data []Namespace }
	if err := c.getJSON(ctx, namespacesPath, nil, &list); err != nil {
		return nil, err
	}
	err := c.getJSON(ctx, namespacesPath+"/usage", nil, &usage)
	var all []Namespace
	for _, n := range slices.Concat(list.Data, usage.Data) {
		n.ID = cmp.Or(n.ID, naming.DefaultNamespace)
		if i := slices.IndexFunc(all, func(listed Namespace) bool { return listed.ID == n.ID }); i >= 0 {
			all[i].Services = n.Services
		} else {
			all = append(all, n)
		}
	}
	return all, needsNactor(err, "count the services of a namespace")
}

// CreateNamespace returns false if the ID is taken or invalid.
func (c *Client) CreateNamespace(ctx context.Context, ns naming.Namespace) (bool, error) {
	if ns.ID == naming.DefaultNamespace { // as in Nacos, the server would list a second one
		return false, nil
	}
	body, err := c.form(ctx, http.MethodPost, namespacesPath,
		url.Values{"customNamespaceId": {ns.ID}, "namespaceName": {ns.Name}, "namespaceDesc": {ns.Description}})
	return string(body) == "true", err
}

// DeleteNamespace deletes the name and description of a namespace, but not its contents.
func (c *Client) DeleteNamespace(ctx context.Context, id string) error {
	return c.written(c.Send(ctx, http.MethodDelete, namespacesPath, url.Values{"namespaceId": {id}}))
}

// Search returns up to limit results of each kind whose name or address contains text, and whether
// there are more. An empty namespace means all.
func (c *Client) Search(ctx context.Context, namespace, text string, limit int) (list []adminapi.SearchResult, more bool, err error) {
	data := struct{ Results, More any }{&list, &more}
	err = c.getJSON(ctx, "/v1/console/search", searchParams(namespace, text, limit), &struct{ Data any }{&data})
	return list, more, needsNactor(err, "search all namespaces")
}

// SearchContent returns up to limit configs that contain text. An empty namespace means all.
func (c *Client) SearchContent(ctx context.Context, namespace, text string, limit int) (found grep.Result, err error) {
	err = c.postForData(ctx, "/v1/console/search/content", searchParams(namespace, text, limit), &found)
	return found, needsNactor(err, "search the content of configs")
}

func searchParams(namespace, text string, limit int) url.Values {
	return url.Values{"namespaceId": {namespace}, "text": {text}, "limit": {strconv.Itoa(limit)}}
}

// needsNactor explains the error of Nacos, which lacks Nactor's own APIs.
func needsNactor(err error, what string) error {
	if nacosclient.NoSuchAPI(err) {
		return fmt.Errorf("to %s, the server must be Nactor: %w", what, err)
	}
	return err
}
