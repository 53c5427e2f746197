package mcp

import (
	"encoding/json"
	"maps"
)

// shape has the keys that Nacos always sends in an object, or in each object of a list. * stands for
// all keys of a map. Configs and gRPC bodies omit what is unset, but HTTP clients require the keys.
type shape map[string]shape

func (s shape) and(more shape) shape {
	maps.Copy(more, s)
	return more
}

func keys(names ...string) shape {
	s := shape{}
	for _, name := range names {
		s[name] = nil
	}
	return s
}

var (
	versionShape  = keys("release_date", "is_latest")
	endpointShape = keys("protocol", "path", "headers")

	serverShape = keys("protocol", "frontProtocol", "description", "packages", "version", "localServerConfig", "capabilities").and(shape{
		"repository":    keys("url", "source", "id"),
		"versionDetail": versionShape,
		"remoteServerConfig": {
			"serviceRef":              keys("transportProtocol"),
			"exportPath":              nil,
			"frontEndpointConfigList": keys("type", "protocol", "endpointType", "endpointData", "path", "headers"),
		},
	})
	summaryShape = serverShape.and(shape{"latestPublishedVersion": nil, "versionDetails": versionShape})
	detailShape  = serverShape.and(shape{
		"backendEndpoints":  endpointShape,
		"frontendEndpoints": endpointShape,
		"allVersions":       versionShape,
		"toolSpec": {
			"tools":     keys("name", "description", "inputSchema"),
			"toolsMeta": {"*": keys("invokeContext", "templates")},
		},
	})
)

// WithNulls returns the JSON for an HTTP response.
func (d *Detail) WithNulls() json.RawMessage { return detailShape.fill([]byte(encode(d))) }

// WithNulls returns the JSON for an HTTP response.
func (s Summary) WithNulls() json.RawMessage { return summaryShape.fill([]byte(encode(s))) }

// fill adds the missing keys to a value. A nil value encodes as null.
func (s shape) fill(value json.RawMessage) json.RawMessage {
	if s == nil || len(value) == 0 {
		return value
	}
	var items []json.RawMessage
	var fields object
	switch {
	case value[0] == '[' && json.Unmarshal(value, &items) == nil:
		for i, item := range items {
			items[i] = s.fill(item)
		}
		return []byte(encode(items))
	case value[0] != '{' || json.Unmarshal(value, &fields) != nil:
		return value
	case s["*"] != nil:
		for name, field := range fields {
			fields[name] = s["*"].fill(field)
		}
	default:
		for name, inner := range s {
			fields[name] = inner.fill(fields[name])
		}
	}
	return []byte(encode(fields))
}
