//go:build ci || full

package system

import (
	"testing"

	"nactor/test/harness/proctest"
)

func TestPruneLeavesGeneratedConfigs(t *testing.T) {
	t.Parallel()
	d := newConfigDir(t, proctest.Start(t, t.TempDir()).Addr)
	d.write("dubbo/dubbo.properties", "a=1")
	d.publish("mcp-tools", "x-1-mcp-tools.json", "{}", "")
	d.publish("mapping", "org.Shop", "shop", "")
	d.publish("dubbo", "org.Shop:::provider:shop", "{}", "")
	d.publish("dubbo", "org.Shop::.condition-router", "force: true", "")
	d.run("apply DIR --force --prune", 0, "1 to delete", "delete dubbo/org.Shop::.condition-router", "group mcp-tools", "group mapping", "group dubbo")
	d.run("apply DIR --force --prune --group dubbo", 0, "1 to delete", "delete dubbo/org.Shop:::provider:shop")
}
