package copiestest

import (
	"fmt"

	"nactor/internal/naming"
)

// Shop is a service.
var Shop = naming.Key{Namespace: "public", Group: "G", Name: "shop"}

// Online returns an instance of a 1.x client.
func Online(port int) *naming.Instance {
	return &naming.Instance{IP: "127.0.0.1", Port: port, Cluster: "C", Weight: 1, Enabled: true, Healthy: true}
}

// Connected returns an instance of a 2.x client.
func Connected(port int, client string) *naming.Instance {
	in := Online(port)
	in.Client = &naming.Client{ID: client}
	return in
}

// Direct returns an instance whose client connects from the instance's address.
func Direct(port int, ip string) *naming.Instance {
	in := Connected(port, fmt.Sprintf("1_%s_%d", ip, port))
	in.IP = ip
	return in
}

// Local is [Direct] at 127.0.0.1.
func Local(port int) *naming.Instance { return Direct(port, "127.0.0.1") }
