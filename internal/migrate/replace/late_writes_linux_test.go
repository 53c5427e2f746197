package replace

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"nactor/internal/migrate/javahome"
	"nactor/test/harness/distrosim"
)

func TestLateWriteInMovedLogs(t *testing.T) {
	distrosim.Run(t, func(t *distrosim.T) {
		g := newEmbeddedRig(t, nil)
		g.logs, g.node.JavaProc.PID = t.TempDir(), os.Getpid()
		open, err := os.Create(filepath.Join(g.logs, javahome.DistroFile))
		g.check(err)
		defer open.Close()
		g.registerAfterReads(1)
		r := &replacement{localNode: g.node, sync: &finalSync{home: g.node.Home, java: g.node.java()}}
		if err := r.freezeIfUnchanged(t.Context(), javahome.Trace{}); !errors.Is(err, errLateWrite) {
			t.Errorf("got %v, want %q", err, errLateWrite)
		}
	})
}
