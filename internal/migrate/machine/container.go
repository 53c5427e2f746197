package machine

import (
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// InContainer reports whether a Java node is the main process of a container, or runs in a pod.
func (p *Process) InContainer() bool {
	inPod := slices.ContainsFunc(p.Command.Env, func(v string) bool { return strings.HasPrefix(v, "KUBERNETES_SERVICE_HOST=") })
	return p.PID == 1 || inPod || hasNacosEntrypoint()
}

// hasNacosEntrypoint reports whether process 1 is the script of Nacos's image. That process may be hidden.
func hasNacosEntrypoint() bool {
	first, err := procfs.NewProc(1)
	if err != nil {
		return false
	}
	args, _ := first.CmdLine()
	return slices.ContainsFunc(args, func(arg string) bool { return strings.Contains(arg, "docker-startup.sh") })
}
