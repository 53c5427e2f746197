package mcp

import (
	"cmp"
	"encoding/json"
	"maps"
	"strings"
)

type object = map[string]json.RawMessage // passed on without looking into it

// Server is what describes an MCP server, in requests, responses and configs.
type Server struct {
	ID            string   `json:"id,omitempty"`
	Name          string   `json:"name,omitempty"`
	Protocol      string   `json:"protocol,omitempty"`
	FrontProtocol string   `json:"frontProtocol,omitempty"`
	Description   *string  `json:"description,omitzero"`
	Repository    object   `json:"repository,omitzero"`
	Packages      []object `json:"packages,omitzero"`
	Icons         []object `json:"icons,omitzero"`
	Website       string   `json:"websiteUrl,omitempty"`
	VersionDetail *Version `json:"versionDetail,omitzero"`
	Version       string   `json:"version,omitempty"`
	Remote        *remote  `json:"remoteServerConfig,omitzero"`
	Local         object   `json:"localServerConfig,omitzero"`
	Enabled       *bool    `json:"enabled,omitzero"`
	Status        string   `json:"status,omitempty"`
	Capabilities  []string `json:"capabilities,omitzero"`
}

// isLocal reports whether clients start the server themselves, so that it has no endpoints.
func (s *Server) isLocal() bool { return strings.EqualFold(s.Protocol, "stdio") }

func (s *Server) remote() *remote { return cmp.Or(s.Remote, &remote{}) }

// Version is one version of a server.
type Version struct {
	Version  string `json:"version"`
	Released string `json:"release_date,omitempty"`
	Latest   *bool  `json:"is_latest,omitzero"`
}

// Summary is the content of a server's config in [VersionsGroup], and an item of a list.
type Summary struct {
	Server
	Latest   string    `json:"latestPublishedVersion,omitempty"`
	Versions []Version `json:"versionDetails"`
}

// spec is the content of a version's config. The references are data IDs.
type spec struct {
	Server
	Tools     string `json:"toolsDescriptionRef,omitempty"`
	Resources string `json:"resourceDescriptionRef,omitempty"`
}

// Detail is a version of a server, with its tools and its endpoints.
type Detail struct {
	Server
	Backends  []Endpoint `json:"backendEndpoints"`
	Frontends []Endpoint `json:"frontendEndpoints"`
	Tools     *tools     `json:"toolSpec"`
	Resources object     `json:"resourceSpec,omitzero"`
	Versions  []Version  `json:"allVersions"`
	Namespace string     `json:"namespaceId"`
}

type tools struct {
	Type       string            `json:"specificationType,omitempty"`
	Encrypted  object            `json:"encryptData,omitzero"`
	Tools      []object          `json:"tools"`
	Meta       map[string]object `json:"toolsMeta"`
	Schemes    []object          `json:"securitySchemes"`
	Extensions object            `json:"extensions,omitzero"`
}

// fillDefaults adds what Nacos always writes. Gateways that read the config rely on it.
func (t *tools) fillDefaults() {
	given := t.Meta
	t.Tools, t.Schemes, t.Meta = append([]object{}, t.Tools...), append([]object{}, t.Schemes...), map[string]object{}
	for name, meta := range given {
		t.Meta[name] = object{"enabled": []byte("true")}
		maps.Copy(t.Meta[name], meta)
	}
}

type remote struct {
	Service *serviceRef `json:"serviceRef,omitzero"`
	Path    *string     `json:"exportPath,omitzero"`
	Fronts  []front     `json:"frontEndpointConfigList,omitzero"`
}

type serviceRef struct {
	Namespace string `json:"namespaceId"`
	Group     string `json:"groupName"`
	Name      string `json:"serviceName"`
	Protocol  string `json:"transportProtocol,omitempty"`
}

// front says where a gateway offers the server.
type front struct {
	Type     string          `json:"type,omitempty"`
	Protocol string          `json:"protocol,omitempty"`
	Kind     string          `json:"endpointType,omitempty"`
	Data     json.RawMessage `json:"endpointData,omitzero"` // a serviceRef for REF, an address for DIRECT
	Path     *string         `json:"path,omitzero"`
	Headers  []object        `json:"headers,omitzero"`
}

// Endpoint is an address at which a server or its gateway is reached.
type Endpoint struct {
	Protocol string   `json:"protocol,omitempty"`
	Address  string   `json:"address"`
	Port     int      `json:"port"`
	Path     *string  `json:"path,omitzero"`
	Headers  []object `json:"headers,omitzero"`
}

func encode(v any) string {
	b, _ := json.Marshal(v) // all of it was decoded from JSON
	return string(b)
}
