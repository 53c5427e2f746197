// The runner for the Nacos Go SDK 2.x.
package main

import (
	"runtime/debug"
	"strings"

	"github.com/nacos-group/nacos-sdk-go/v2/model"

	"gorunner"
)

func main() { gorunner.Serve(version(), do) }

// version returns the SDK's module version, because the SDK's own constant is out of date.
func version() string {
	info, _ := debug.ReadBuildInfo()
	for _, dep := range info.Deps {
		if dep.Path == "github.com/nacos-group/nacos-sdk-go/v2" {
			return strings.TrimPrefix(dep.Version, "v")
		}
	}
	return ""
}

func hosts(list []model.Instance) []gorunner.Host {
	var out []gorunner.Host
	for _, i := range list {
		out = append(out, gorunner.Host{IP: i.Ip, Port: i.Port, Cluster: i.ClusterName, Weight: i.Weight, Healthy: i.Healthy, Enabled: i.Enable,
			Ephemeral: i.Ephemeral, InstanceID: i.InstanceId, ServiceName: i.ServiceName, Metadata: i.Metadata})
	}
	return out
}
