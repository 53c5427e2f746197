package loadtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
)

// runPassingService creates a service by registering a persistent instance, deregisters that, and
// deletes the service, again and again. It calls started after the first registration.
func (l *Load) runPassingService(service int, started func()) {
	for {
		in := l.history.NewInstance(service, true)
		if !l.register(in) {
			return
		}
		started()
		if !l.keepAlive(in, l.PassingLife) || !l.endInstance(in, false) || !l.beginChange() {
			return
		}
		l.reportFailure(in, Deregister, l.deleteService(service))
		l.endChange()
		if !Pause(Between(l.PassingLife), l.stop, l.frozen) {
			return
		}
	}
}

// deleteService tries the nodes in random order until one deletes a service.
func (l *Load) deleteService(service int) error {
	nodes := *l.targets.Load()
	var errs []error
	for _, at := range rand.Perm(len(nodes)) {
		err := nodes[at].Do(http.MethodDelete, "/v1/ns/service?"+nodes[at].Variety.Params(service), nil, WriteTimeout, nil)
		if err == nil || isNoService(err) { // an attempt that timed out may have deleted it
			return nil
		}
		errs = append(errs, err)
	}
	return fmt.Errorf("delete the service: %w", errors.Join(errs...))
}

// isNoService reports whether a node has responded that a service does not exist. The data models word
// that differently.
func isNoService(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "not exist") || strings.Contains(err.Error(), "not found"))
}
