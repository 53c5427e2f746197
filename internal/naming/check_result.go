package naming

import "time"

// CheckResult is the latest health check of a persistent instance.
type CheckResult struct {
	Addr   Addr
	Time   time.Time
	Output string // such as "http:503"
}
