package bench

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

const (
	groupPrefix  = "DEFAULT_GROUP@@"
	configGroup  = "bench"
	instancePort = 8080
)

// Fleet describes the services and instances that a load operates on.
type Fleet struct {
	Services, Instances int // Instances is per service
	Prefix              string
	Namespace           string // "" for public
	Persistent          bool
	LongTTL             bool // instances stay healthy for an hour without heartbeats
	Dubbo               bool // each instance has the metadata of a Dubbo provider
	// OwnAddresses gives each instance its own IP. Otherwise all services share the same ones, and
	// Nacos treats them as a few clients with thousands of services each.
	OwnAddresses bool
	// Consecutive fills one service after the other. Otherwise consecutive instances belong to
	// different services, so that consecutive requests hit different grains.
	Consecutive bool
}

// Size returns the total number of instances.
func (f Fleet) Size() int { return f.Services * f.Instances }

// Name returns the name of service s.
func (f Fleet) Name(s int) string { return fmt.Sprintf("%s-%d", f.Prefix, s) }

// namespaceID and tenant are the namespace in naming and config requests.
func (f Fleet) namespaceID() string { return cmp.Or(f.Namespace, naming.DefaultNamespace) }
func (f Fleet) tenant() string      { return configs.Namespace(f.Namespace) }

// servicesOf returns how many services the first count instances belong to.
func (f Fleet) servicesOf(count int) int {
	if f.Consecutive {
		return (count + f.Instances - 1) / f.Instances
	}
	return min(count, f.Services)
}

// address returns the service and address of instance i.
func (f Fleet) address(i int) (service string, ip string, port int) {
	s, addr := f.locate(i)
	return f.Name(s), addr.String(), instancePort
}

// locate returns the number of the service of instance i, and its IP.
func (f Fleet) locate(i int) (service int, ip netip.Addr) {
	i %= f.Size()
	s, n := i%f.Services, i/f.Services
	if f.Consecutive {
		s, n = i/f.Instances, i%f.Instances
	}
	if f.OwnAddresses {
		n = i
	}
	network := byte(10)
	if f.Persistent {
		network = 127 // the server connects to them for health checks
	}
	return s, netip.AddrFrom4([4]byte{network, byte(n >> 16), byte(n >> 8), byte(n)})
}

const javaAgent = "Nacos-Java-Client:v1.4.2"

const commonHeaders = " HTTP/1.1\r\nHost: bench\r\nUser-Agent: Nacos-Go-Client:v1.1.6\r\nClient-Version: Nacos-Go-Client:v1.1.6\r\n" +
	"Connection: Keep-Alive\r\nRequest-Module: Naming\r\nContent-Type: application/x-www-form-urlencoded;charset=utf-8\r\n"

func formRequest(method, path, body string) []byte {
	return fmt.Appendf(nil, "%s %s%sContent-Length: %d\r\n\r\n%s", method, path, commonHeaders, len(body), body)
}

// Register returns the registration request for instance i, as the 1.x Go SDK sends it.
func (f Fleet) Register(i int) []byte {
	service, ip, port := f.address(i)
	body := url.Values{
		"namespaceId": {f.namespaceID()}, "serviceName": {groupPrefix + service}, "groupName": {"DEFAULT_GROUP"}, "app": {"bench"},
		"clusterName": {"DEFAULT"}, "ip": {ip}, "port": {fmt.Sprint(port)}, "weight": {"1"}, "enable": {"true"}, "healthy": {"true"},
		"metadata": {f.metadata(i)}, "ephemeral": {fmt.Sprint(!f.Persistent)},
	}
	return formRequest("POST", "/nacos/v1/ns/instance", body.Encode())
}

// metadata returns the metadata of instance i as JSON.
func (f Fleet) metadata(i int) string {
	var members []string
	if f.LongTTL {
		members = append(members, `"preserved.heart.beat.timeout":"3600000","preserved.ip.delete.timeout":"3600000"`)
	}
	if f.Dubbo {
		const servicesPerApp, started = 20, 1_799_000_000_000
		service, _ := f.locate(i)
		members = append(members, fmt.Sprintf(dubboMetadata, service, service/servicesPerApp, 1000+i%30_000, started+int64(i)))
	}
	return "{" + strings.Join(members, ",") + "}"
}

// dubboMetadata has the keys of a Dubbo 3 provider, which are not sorted. Its process ID and start time make
// it differ between instances, so a server cannot share it.
const dubboMetadata = `"side":"provider","release":"3.3.6","methods":"create,cancel,find,list,pay,refund","deprecated":"false",` +
	`"dubbo":"2.0.2","pid":"%[3]d","interface":"com.example.shop.api.Service%[1]d","service-name-mapping":"true","version":"1.0.0",` +
	`"generic":"false","revision":"1.0.0","path":"com.example.shop.api.Service%[1]d","protocol":"dubbo","application":"shop-%[2]d",` +
	`"prefer.serialization":"hessian2,fastjson2","dynamic":"true","category":"providers","anyhost":"true","timestamp":"%[4]d"`

// Beat returns a full heartbeat for instance i, unescaped as the 1.x Go SDK sends it.
func (f Fleet) Beat(i int) []byte {
	service, ip, port := f.address(i)
	return formRequest("PUT", "/nacos/v1/ns/instance/beat", fmt.Sprintf(
		`namespaceId=%[4]s&serviceName=DEFAULT_GROUP@@%[1]s&beat={"ip":"%[2]s","port":%[3]d,"weight":1,`+
			`"serviceName":"DEFAULT_GROUP@@%[1]s","cluster":"DEFAULT","metadata":{},"scheduled":false}`,
		service, ip, port, f.namespaceID()))
}

// LightBeat returns a light heartbeat for instance i, as the Java SDK sends it once the server has
// enabled light beats.
func (f Fleet) LightBeat(i int) []byte { return f.appendLightBeat(nil, i) }

// appendLightBeat does not allocate, because the heartbeat benchmark builds each as it is sent.
func (f Fleet) appendLightBeat(b []byte, i int) []byte {
	service, ip := f.locate(i)
	b = append(append(b, "PUT /nacos/v1/ns/instance/beat?namespaceId="...), f.namespaceID()...)
	b = append(append(b, "&serviceName=DEFAULT_GROUP%40%40"...), f.Prefix...)
	b = strconv.AppendInt(append(b, '-'), int64(service), 10)
	b = ip.AppendTo(append(b, "&clusterName=DEFAULT&ip="...))
	b = strconv.AppendInt(append(b, "&port="...), instancePort, 10)
	return append(b, commonHeaders+"Content-Length: 0\r\n\r\n"...)
}

// List returns an instance list request for service i%Services.
func (f Fleet) List(i int) []byte {
	return fmt.Appendf(nil,
		"GET /nacos/v1/ns/instance/list?namespaceId=%s&serviceName=DEFAULT_GROUP@@%s&clusters=&udpPort=0&"+
			"healthyOnly=false&clientIP=127.0.0.1%s\r\n",
		f.namespaceID(), f.Name(i%f.Services), commonHeaders)
}

func (f Fleet) publishRequest(id, content string) []byte {
	form := "tenant=" + f.tenant() + "&group=" + configGroup + "&dataId=" + id + "&content=" + url.QueryEscape(content)
	return fmt.Appendf(nil,
		"POST /nacos/v1/cs/configs HTTP/1.1\r\nHost: bench\r\nContent-Type: application/x-www-form-urlencoded\r\n"+
			"Content-Length: %d\r\n\r\n%s",
		len(form), form)
}

func (f Fleet) readConfigRequest(id string) []byte {
	return fmt.Appendf(nil, "GET /nacos/v1/cs/configs?tenant=%s&group=%s&dataId=%s%s\r\n", f.tenant(), configGroup, id, commonHeaders)
}

// build builds the first n requests in advance, so that the generator spends its time sending.
func build(n int, request func(int) []byte) [][]byte {
	requests := make([][]byte, n)
	for i := range requests {
		requests[i] = request(i)
	}
	return requests
}

// prebuilt is like [build], and cycles through the requests.
func prebuilt(n int, request func(int) []byte) func(int) []byte {
	requests := build(n, request)
	return func(i int) []byte { return requests[i%n] }
}
