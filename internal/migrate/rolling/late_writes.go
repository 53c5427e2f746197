package rolling

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
)

// A write that began before the pause can complete at any time, even after the last read of the Java node.
// So the node is suspended after that read, and stopped only if its log shows no write since.

var errLateWrite = errors.New("the Java node has accepted a late write")

// logWrites makes the Java node log its ephemeral writes until end is called. Before 1.4.2, it ignores that.
// If the node has stopped by then, end names the writes that were not read.
func (r *replacement) logWrites(ctx context.Context) (end func()) {
	set := func(level string) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		defer cancel()
		_ = r.java().SetDistroLogLevel(ctx, level) // without the log, only drainTime protects a write
	}
	r.JavaLog(javahome.DistroFile) // both are looked up before the pause
	r.JavaLog(javahome.TraceFile)
	set("debug")
	return func() {
		if !r.javaStopped {
			set("info")
		} else if services := r.unread.Written(); len(services) > 0 {
			fmt.Fprintf(r.Out, "(the Java node accepted writes as it stopped, which may be lost: check the instances of %s) ",
				strings.Join(services, ", "))
		}
	}
}

// suspendJava suspends the Java node, and returns errLateWrite if the log has a write.
func (r *replacement) suspendJava() error {
	_ = r.Env.Signal(r.JavaProc.PID, machine.Suspend) // it may have exited
	if len(r.unread.Written()) > 0 {
		return errLateWrite
	}
	return nil
}

// rereadBudget limits the reads of a node that has left raft. It cannot resume, and the others reject writes meanwhile.
const rereadBudget = 3 * time.Second

// readAndStop stops a Java node while others remain. It returns the lists that the node owned at the
// last successful read, even with an error.
func (r *replacement) readAndStop(ctx context.Context, cluster *javanodes.Cluster) (owned distro.Datums, err error) {
	for began := time.Now(); !r.javaStopped; {
		fromRead := javahome.DistroLogEnd(r.JavaLog(javahome.DistroFile))
		lists, err := cluster.Stop(ctx, r.Self, func() error {
			r.unread = fromRead
			if r.suspendJava() != nil && time.Since(began) < rereadBudget {
				r.ThawJava()
				return nil
			}
			return r.stopJava()
		})
		if err != nil {
			return owned, err
		}
		owned = lists
	}
	return owned, nil
}
