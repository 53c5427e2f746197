// An application on the Nacos Go SDK 2.x, for tests of rollouts: app IP SERVERS DIR.
//
// It prints each content of the config app.txt that it gets. It exits on "crash", and fails its
// health URL on "sick".
package main

import (
	"fmt"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	_ "unsafe" // for linkname

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

// The SDK has no setting for the address that it reports.
//
//go:linkname localIP github.com/nacos-group/nacos-sdk-go/v2/util.localIP
var localIP string

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	localIP = os.Args[1]
	p := vo.NacosClientParam{ClientConfig: &constant.ClientConfig{
		TimeoutMs: 5000, NotLoadCacheAtStart: true, CacheDir: os.Args[3], LogDir: os.Args[3], LogLevel: "warn",
	}}
	for server := range strings.SplitSeq(os.Args[2], ",") {
		addr := netip.MustParseAddrPort(server)
		p.ServerConfigs = append(p.ServerConfigs, *constant.NewServerConfig(addr.Addr().String(), uint64(addr.Port())))
	}
	listener := must(net.Listen("tcp", localIP+":0"))
	must(must(clients.NewNamingClient(p)).RegisterInstance(vo.RegisterInstanceParam{
		ServiceName: "app", Ip: localIP, Port: uint64(listener.Addr().(*net.TCPAddr).Port),
		Weight: 1, Enable: true, Healthy: true, Ephemeral: true,
	}))
	var sick atomic.Bool
	apply := func(_, _, _, content string) {
		fmt.Println(content)
		sick.Store(content == "sick")
		if content == "crash" {
			os.Exit(1)
		}
	}
	config, name := must(clients.NewConfigClient(p)), vo.ConfigParam{DataId: "app.txt", Group: "DEFAULT_GROUP", OnChange: apply}
	apply("", "", "", must(config.GetConfig(name)))
	must(0, config.ListenConfig(name))
	log.Fatal(http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if sick.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})))
}
