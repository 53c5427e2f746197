package settings

import (
	"net"
	"regexp"
	"slices"
	"strings"
)

const (
	keyNacosConsolePort = "nacos.console.port"
	defaultConsolePort  = 8080
	imageHome           = "/home/nacos"
)

// probePort returns the port on which the image of Nacos 3 has its console, if the variables may have
// been written for that image: its Helm chart and health checks probe there. The console API is not
// served on it unasked, since it may be published in the belief that it needs a login.
func (r *reader) probePort(c *Config) int {
	env := r.p.env
	_, _, named := env.image(keyNacosConsolePort)
	if !named && !env.hasImageLogins() || r.isSet(keyConsolePort) || strings.HasPrefix(r.string(keyDeployment), "server") {
		return 0
	}
	inContainer := c.Home == imageHome || env.inKubernetes()
	if !named && (!inContainer || onContainerHost()) { // the port may be another program's that has yet to start
		r.warnings = append(r.warnings, "port 8080 is not opened in the host's network: if a health check needs it, as for Nacos 3, "+
			"set NACOS_CONSOLE_PORT=8080; otherwise set it to 0")
		return 0
	}
	port, err := portNumber(r.p.Value(keyNacosConsolePort))
	if err != nil {
		port = defaultConsolePort
	}
	if slices.Contains([]int{c.Port, c.GRPCPort(), c.ActorPort(), c.RaftPort(), c.SerfPort()}, port) {
		return 0
	}
	return port
}

// hostInterface matches the interfaces that container runtimes create outside their containers.
var hostInterface = regexp.MustCompile(`^(docker|podman|cni|veth|br-|cali|cilium|flannel|lxc)`)

// onContainerHost reports whether this process shares the network of a machine that runs containers.
var onContainerHost = func() bool {
	all, _ := net.Interfaces()
	return slices.ContainsFunc(all, func(i net.Interface) bool { return hostInterface.MatchString(i.Name) })
}
