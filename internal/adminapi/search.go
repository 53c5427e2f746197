package adminapi

// SearchResult is a service, a config, an MCP server, or an instance of the named service.
type SearchResult struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Group     string `json:"group"`
	Name      string `json:"name"`
	Address   string `json:"address,omitempty"`
}
