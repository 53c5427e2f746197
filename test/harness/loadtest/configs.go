package loadtest

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"nactor/test/harness/clienttest"
)

// firstConfig is the service number of the first config; see [Instance].
const firstConfig = 1 << 30

func isConfig(service int) bool { return service >= firstConfig }

const (
	publishEvery = 2 * time.Second
	// configRetryTimeout is how long an application retries a config write.
	configRetryTimeout = 15 * time.Second
	// configFormat formats a config's content from its instance ID and edit number.
	configFormat = "%d-%d"
)

func (l *Load) startConfigs() {
	for i := range l.Configs + l.ChangingConfigs {
		in := l.history.NewInstance(firstConfig+i, true)
		l.listed = append(l.listed, in.Service)
		l.spawn(func(start func()) {
			l.configure(in, Register)
			start()
			if i >= l.Configs {
				l.changeConfig(in)
			}
		})
	}
}

// changeConfig edits, removes and publishes a config until the load stops. The pauses are long
// enough for each state to be expected on all nodes.
func (l *Load) changeConfig(in *Instance) {
	for {
		for _, op := range []Operation{edit, edit, edit, Deregister, Register} {
			wait := publishEvery
			if op != edit {
				wait += javaListedAfter + MaxStall
			}
			if !l.Sleep(wait) {
				return
			}
			if op == edit {
				in.change()
			}
			l.configure(in, op)
		}
	}
}

// configure writes a config until that is acknowledged or the load stops.
func (l *Load) configure(in *Instance, op Operation) {
	for start := time.Now(); ; {
		var err error
		switch {
		case len(l.sdks) == 0:
			err = l.anyNode(in, op)
		case op == Deregister:
			err = l.sdkSend(l.sdks[0], in, op, Acked, clienttest.Config("removeConfig", ServiceName(in.Service), ""))
		default:
			err = l.sdkSend(l.sdks[0], in, op, Acked, clienttest.Config("publishConfig", ServiceName(in.Service), configContent(in)))
		}
		if time.Since(start) > configRetryTimeout {
			l.reportFailure(in, op, err)
		}
		if err == nil || !l.Sleep(200*time.Millisecond) {
			return
		}
	}
}

func configContent(in *Instance) string { return fmt.Sprintf(configFormat, in.ID, in.edits) }

func configURL(service int) string {
	return "/v1/cs/configs?group=" + clienttest.Group + "&dataId=" + ServiceName(service)
}

func (e *Endpoint) writeConfig(in *Instance, op Operation) error {
	if op == Deregister {
		return e.Do(http.MethodDelete, configURL(in.Service), nil, WriteTimeout, nil)
	}
	return e.Do(http.MethodPost, configURL(in.Service), []byte("content="+configContent(in)), WriteTimeout, nil)
}

// getConfig reads a config as a list of at most one instance.
func (e *Endpoint) getConfig(service int) (out []ListedInstance, source Source, err error) {
	source, err = e.do(http.MethodGet, configURL(service), nil, ReadTimeout, func(body []byte) error {
		s := ListedInstance{healthy: true}
		if _, err := fmt.Sscanf(string(body), configFormat, &s.ID, &s.edit); err != nil {
			s.ID = -1
		}
		out = append(out, s)
		return nil
	})
	if status, ok := errors.AsType[statusError](err); ok && status.code == http.StatusNotFound {
		return nil, source, nil
	}
	return out, source, err
}
