//go:build !linux

package bench

func newEpoller() (poller, error) { return nil, errNeedsLinux }
