package distro

import (
	"context"
	"net/http"
	"strings"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Runs2X reports whether a Java node of a version runs the 2.x logic, and so lacks the protocols of
// this package. Only a Nacos 2.0 can run either logic, and gets a request.
func (n *Node) Runs2X(ctx context.Context, version string) (bool, error) {
	switch v := naming.ParseNacosVersion(version); {
	case v.Major < 2:
		return false, nil
	case v.AtLeast(2, 1):
		return true, nil
	}
	body, err := n.call(ctx, http.MethodGet, "/v1/ns/upgrade/ops/metrics", nil, nil)
	if err != nil && !nacosclient.NoSuchAPI(err) {
		return false, err
	}
	for line := range strings.Lines(string(body)) {
		if name, value, _ := strings.Cut(line, "="); strings.TrimSpace(name) == "upgraded" {
			return strings.TrimSpace(value) == "true", nil
		}
	}
	return true, nil // early releases of 2.0 do not say
}
