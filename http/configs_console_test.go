package http

import (
	"fmt"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// The console's config endpoints: import preview, gray releases and syntax check.
func TestConsoleConfigEndpoints(t *testing.T) {
	r := start(t)
	r.registry.namespaces = []naming.Namespace{{ID: "prod"}}
	r.publish(t, "dataId=new.txt&group=G&content=a")
	r.publish(t, "dataId=same.txt&group=G&content=a")
	r.publish(t, "dataId=other.txt&group=G&content=a&config_tags=red")
	r.publish(t, "dataId=same.txt&group=G&content=a&tenant=prod")
	r.publish(t, "dataId=other.txt&group=G&content=b&tenant=prod")
	r.publish(t, "dataId=same.txt&group=G&content=c&tag=green")
	r.publish(t, "dataId=same.txt&group=G&content=b", "betaIps: 10.0.0.5")
	cloneBody := "["
	for _, name := range []string{"new.txt", "same.txt", "other.txt"} {
		cloneBody += fmt.Sprintf(`{"cfgId":"%d"},`, r.server.cfg.Configs.Entry(configs.NewKey("", "G", name)).Main.ID)
	}
	cloneBody = strings.TrimSuffix(cloneBody, ",") + "]"
	for _, tt := range []struct{ method, target, body, want string }{
		{"POST", "/v1/cs/configs?clone=true&preview=true&tenant=prod", cloneBody,
			`"items":[{"dataId":"new.txt","group":"G","exists":false,"same":false},{"dataId":"same.txt","group":"G","exists":true,"same":true},{"dataId":"other.txt","group":"G","exists":true,"same":false}]`},
		{"GET", "/v1/cs/configs?dataId=other.txt&group=G&tenant=prod", "", "b"}, // a preview changes nothing
		{"GET", "/v1/cs/configs/releases?dataId=same.txt&group=G", "", `"data":[{"tag":"","betaIps":"10.0.0.5","type":"text",`},
		{"GET", "/v1/cs/configs/releases?dataId=same.txt&group=G", "", `{"tag":"green","betaIps":"","type":"text",`},
		{"GET", "/v1/cs/configs/releases?dataId=other.txt&group=G", "", `"data":[]`},
		{"POST", "/v1/cs/configs/check", "type=yaml&content=a:+1%0Ab:+2:+3", `"data":{"right":false,"line":2,"reason":"mapping values are not allowed in this context"}`},
		{"POST", "/v1/cs/configs/check", "type=json&format=true&content=" + strings.Repeat(" ", 1<<21-9) + "{}", `"data":{"right":true,"formatted":"{}\n"}`}, // maximum content size
	} {
		if a := r.send(tt.method, tt.target, tt.body); a.code != 200 || !strings.Contains(a.body, tt.want) {
			t.Errorf("%s %s: %.500v, want %s", tt.method, tt.target, a, tt.want)
		}
	}
}
