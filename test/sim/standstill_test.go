package sim

import (
	"regexp"
	"runtime"
	"runtime/debug"
	"testing"
	"time"
)

// standstillCheck is how long virtual time may stand still before the watchdog looks for a deadlock.
const standstillCheck = 2 * time.Minute

var (
	// lockWaiter matches the stack trace of a goroutine in the bubble that waits for a mutex.
	lockWaiter = regexp.MustCompile(`(?m)^goroutine \d+ \[sync\.(RW)?Mutex.*synctest bubble.*(\n.+)*`)
	// busyGoroutine matches one that only lacks CPU time or the disk. A goroutine leaves its bubble
	// while it works for the garbage collector, so most states count outside the bubble too.
	busyGoroutine = regexp.MustCompile(`(?m)^goroutine \d+ \[(runnable|preempted|semacquire|GC |syscall.*synctest bubble)`)
)

// deadlocked returns the stack trace of a goroutine that waits for a mutex while no other can run.
func deadlocked(stacks string) string {
	if busyGoroutine.MatchString(stacks) {
		return ""
	}
	return lockWaiter.FindString(stacks)
}

// watchForStandstill panics if no tick arrives because of a deadlock. Elapsed time alone proves
// nothing on a busy machine. It returns when ticks is closed.
func watchForStandstill(ticks <-chan struct{}) {
	for open := true; open; {
		select {
		case _, open = <-ticks:
		case <-time.After(standstillCheck):
			stacks := make([]byte, 64<<20)
			stacks = stacks[:runtime.Stack(stacks, true)]
			if waiter := deadlocked(string(stacks)); waiter != "" {
				debug.SetTraceback("all")
				panic("virtual time stands still, probably because the holder of this mutex waits for the network or the disk:\n" + waiter)
			}
		}
	}
}

func TestDeadlocked(t *testing.T) {
	const waiter = "goroutine 7 [sync.Mutex.Lock, 2 minutes, synctest bubble 1]:\nsync.(*Mutex).Lock(...)"
	for holder, want := range map[string]string{
		"sleep (durable), synctest bubble 1": waiter,
		"runnable, synctest bubble 1":        "",
		"syscall, synctest bubble 1":         "",
		"GC assist wait":                     "",
		"runnable":                           "",
	} {
		stacks := "goroutine 5 [running]:\n\n" + waiter + "\n\ngoroutine 8 [" + holder + "]:\n"
		if got := deadlocked(stacks); got != want {
			t.Errorf("with the holder in state %q, the deadlocked goroutine is %q, want %q", holder, got, want)
		}
	}
}
