//go:build !linux

package bench

func setPaused(int, bool) error { return errNoPoller }
