package admission

import "runtime"

// poller only yields, because the runtime does not poll pipes on Windows.
type poller struct{}

func newPoller() (*poller, error) { return &poller{}, nil }

func (*poller) yield() { runtime.Gosched() }
func (*poller) close() {}
