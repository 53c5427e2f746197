package configs

import "strings"

// Params returns an optional parameter of a request by Nacos's name for it, or nil if it is absent.
type Params func(name string) *string

func (get Params) text(name string) string {
	if value := get(name); value != nil {
		return *value
	}
	return ""
}

// NewPublish returns the write that a client requests, over HTTP or gRPC. The parameters
// betaIps and tag make it a gray release; if both are given, it is a beta release.
func NewPublish(key Key, content string, params Params) *Publish {
	p := &Publish{Name: Name{Key: key}, Content: content, FromClient: true}
	p.EncryptedDataKey = params.text("encryptedDataKey")
	if name := params.text("type"); name != "" {
		p.Type = new(TypeOf(name))
	}
	p.AppName, p.Desc = params("appName"), params("desc")
	p.Use, p.Effect, p.Schema = params("use"), params("effect"), params("schema")
	if tags := params("config_tags"); tags != nil {
		p.Tags = new(SplitTags(*tags))
	}
	// A list without addresses, such as ",", must not publish to everyone: Check rejects it.
	if ips := strings.TrimSpace(params.text("betaIps")); ips != "" {
		p.Variant, p.IPs = Beta, SplitAddresses(ips)
	} else {
		p.Name = key.Tagged(params.text("tag"))
	}
	return p
}

// Tagged returns the name of the config's gray release for a tag, or of the config itself for "".
func (k Key) Tagged(tag string) Name {
	if tag == "" {
		return Name{Key: k}
	}
	return Name{Key: k, Variant: TagVariant(tag)}
}
