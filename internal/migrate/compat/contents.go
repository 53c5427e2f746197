package compat

import (
	"regexp"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// The groups in which Nacos 3 stores agents, prompts and skills. Agents also have configs in the group
// "agent", which is too common a name to go by. So is the prefix "skill_" alone.
var aiConfigGroups = regexp.MustCompile(`^(agent-version|nacos-ai-prompt|(prompt|agentspec|skill_.*)__.+)$`)

// Contents collects the data that depends on features of Nacos. The zero value is empty.
type Contents struct {
	Permissions Permissions

	selectors, ai, aes, otherCiphers sample
}

// Add adds an object of any kind.
func (c *Contents) Add(o *backup.Object) {
	switch {
	case o.Config != nil && o.Config.GrayRelease == "":
		c.AddConfig(o.Config.Name().Key)
	case o.Permission != nil:
		c.Permissions.Add(*o.Permission)
	case o.Service != nil:
		c.AddService(o.Service.Key(), &naming.ServiceMeta{Selector: naming.Selector{Expression: o.Service.Selector}})
	}
}

// AddConfig adds a config.
func (c *Contents) AddConfig(k configs.Key) {
	switch {
	case aiConfigGroups.MatchString(k.Group), k.DataID == "skill_index.json":
		c.ai.add(k.String())
	case strings.HasPrefix(k.DataID, "cipher-aes-"):
		c.aes.add(k.String())
	case strings.HasPrefix(k.DataID, "cipher-"):
		c.otherCiphers.add(k.String())
	}
}

// AddService adds a service. meta may be nil.
func (c *Contents) AddService(key naming.Key, meta *naming.ServiceMeta) {
	if key.Group == "agent-endpoints" {
		c.ai.add(key.String())
	}
	if meta != nil && strings.TrimSpace(meta.Selector.Expression) != "" {
		c.selectors.add(key.String())
	}
}

// Findings returns what will not work. decrypts means that the AES plugin is known to be replaced.
func (c *Contents) Findings(decrypts bool) (out []Finding) {
	add := func(s sample, check, found, advice string) {
		if s.count > 0 {
			out = append(out, note(check, found+" ("+s.String()+")", advice))
		}
	}
	add(c.selectors, "selectors", "label selectors are stored but ignored, so consumers get all instances",
		"if Nacos had a CMDB plugin, filter by cluster or metadata in the clients; without one it ignores them too")
	add(c.ai, "AI registry", "A2A agents, prompts and skills are kept, but of the AI registry only MCP servers are served",
		"keep a Nacos for the applications that use them")
	if !decrypts {
		add(c.aes, "encryption", "configs are named for the AES encryption plugin", "if Nacos had that plugin, and unless you have done so, "+aesAdvice)
	}
	add(c.otherCiphers, "encryption", "configs are named for an encryption plugin that is not supported",
		"they are served as stored, so every client needs the plugin")
	return append(out, c.Permissions.Findings()...)
}
