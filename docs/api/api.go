// Package api embeds the OpenAPI specification, which every node serves at
// /nacos/v1/openapi.yaml. Tests in package http drive the server from it.
package api

import _ "embed"

// OpenAPI is the specification of the HTTP API, as OpenAPI 3.1 YAML.
//
//go:embed openapi.yaml
var OpenAPI []byte
