package grpc

import (
	"strings"
	"testing"

	"nactor/internal/auth"
	"nactor/internal/auth/access/accesstest"
	"nactor/internal/configs"
)

// Every type of request that writes needs a step here that leaves an entry.
func TestEveryWriteIsAudited(t *testing.T) {
	control, token := accesstest.Control(t, nil)
	p := newRig(t, func(c *Config) { c.Access = control }).dial()
	p.setup()
	const online, offline = `{"ip":"127.0.0.1","port":80}`, `{"ip":"127.0.0.1","port":80,"enabled":false}`
	const two = online + `,{"ip":"127.0.0.1","port":81}`
	const batch = `"serviceName":"d","type":"batchRegisterInstance","instances":[`
	covered := map[string]bool{typeMCPEndpoint: true} // always an application's routine
	for _, step := range []struct{ kind, body, want string }{
		{typeInstance, `"serviceName":"a","type":"registerInstance","instance":` + online, ""},
		{typeInstance, `"serviceName":"a","type":"registerInstance","instance":` + offline, "enabled=false"},
		{typeInstance, `"serviceName":"a","type":"deregisterInstance"`, ""},
		{typeBatch, `"serviceName":"b","type":"batchRegisterInstance","instances":[` + online + `]`, ""},
		{typeBatch, `"serviceName":"b","type":"batchRegisterInstance","instances":[` + offline + `]`, "enabled=false"},
		{typeBatch, batch + two + `]`, ""},
		{typeBatch, batch + strings.ReplaceAll(two, "}", `,"enabled":false}`) + `]`, "count=2 instances=127.0.0.1:80,127.0.0.1:81"},
		{typePersistent, `"serviceName":"c","type":"registerInstance","instance":` + online, ""},
		{typePersistent, `"serviceName":"c","type":"registerInstance","instance":` + offline, "enabled=false"},
		{typePersistent, `"serviceName":"c","type":"deregisterInstance","instance":` + online, "ephemeral=false op=instance.remove"},
		{typeConfigPublish, `"dataId":"d","group":"G","content":"x"`, "tenant= group=G dataId=d contentMd5=" + configs.MD5("x")},
		{typeConfigRemove, `"dataId":"d","group":"G"`, "gRPC ConfigRemoveRequest tenant= group=G dataId=d op=config.remove"},
		{typeMCPRelease, mcpRelease("1"), "group=mcp-server "},
		{typeMCPEndpoint, mcpEndpoint + `"registerEndpoint"`, ""},
	} {
		before := len(control.Audit().Changes())
		if _, a := p.callWithHeaders(map[string]string{"accessToken": token(accesstest.Writer)}, step.kind, "{"+step.body+"}"); !a.Success {
			t.Fatalf("%s: %+v", step.body, a)
		}
		added := control.Audit().Changes()[before:]
		if step.want == "" && len(added) == 0 {
			continue
		}
		if step.want == "" || len(added) != 1+map[string]int{typeMCPRelease: 1}[step.kind] || added[0].User != accesstest.Writer || !strings.Contains(added[0].What, step.want) {
			t.Errorf("%s %s: %+v, want %q", step.kind, step.body, added, step.want)
		}
		covered[step.kind] = true
	}
	for kind, h := range handlers {
		if h.action == auth.Write && !covered[kind] {
			t.Errorf("%s leaves no entry", kind)
		}
	}
}
