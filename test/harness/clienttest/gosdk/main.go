// The runner for the Nacos Go SDK 1.x.
package main

import (
	"strings"

	"github.com/nacos-group/nacos-sdk-go/common/constant"
	"github.com/nacos-group/nacos-sdk-go/model"

	"gorunner"
)

func main() { gorunner.Serve(strings.TrimPrefix(constant.CLIENT_VERSION, "Nacos-Go-Client:v"), do) }

func hosts(list []model.Instance) []gorunner.Host {
	var out []gorunner.Host
	for _, i := range list {
		out = append(out, gorunner.Host{IP: i.Ip, Port: i.Port, Cluster: i.ClusterName, Weight: i.Weight, Healthy: i.Healthy, Enabled: i.Enable,
			Ephemeral: i.Ephemeral, InstanceID: i.InstanceId, ServiceName: i.ServiceName, Metadata: i.Metadata})
	}
	return out
}

// pushed converts the instances of a push. The SDK does not report whether they are ephemeral.
func pushed(list []model.SubscribeService) []gorunner.Host {
	var out []gorunner.Host
	for _, s := range list {
		out = append(out, gorunner.Host{IP: s.Ip, Port: s.Port, Cluster: s.ClusterName, Weight: s.Weight, Healthy: s.Healthy, Enabled: s.Enable,
			InstanceID: s.InstanceId, ServiceName: s.ServiceName, Metadata: s.Metadata})
	}
	return out
}
