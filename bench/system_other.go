//go:build !linux

package bench

import "time"

func cpuTime(int) time.Duration { return 0 }

func setPaused(int, bool) error { return errNeedsLinux }
