package http

import (
	"bytes"
	"runtime"
	"runtime/pprof"
	"slices"
	"time"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/sys/wake"
)

// pprofPath is also served outside the context path, where go tool pprof expects it.
const pprofPath = "/debug/pprof"

func profileRows() []row {
	return []row{
		{get, "/v1/core/ops/debug", op(coreArea, admin, (*request).showDebugReport).with(audited | nactorOnly)},
		{get, pprofPath + "/{profile}", op(coreArea, admin, (*request).showProfile).with(nactorOnly)},
	}
}

const maxProfileSeconds = 120

// snapshotProfiles lacks the command line, which net/http/pprof serves: --set can hold secrets.
var snapshotProfiles = []string{"allocs", "goroutine", "heap", "threadcreate"}

// showProfile responds with a runtime profile.
func (r *request) showProfile() (err error) {
	name := string(r.raw("profile"))
	seconds, debug, gc := r.intOr("seconds", 30), r.intOr("debug", 0), r.intOr("gc", 0)
	var body bytes.Buffer
	switch {
	case r.err != nil:
		return r.err
	case name == "profile":
		err, debug = r.profileCPU(&body, seconds), 0
	case !slices.Contains(snapshotProfiles, name):
		return errdefs.NotFound("there is no such profile: use profile for the CPU, or one of %v", snapshotProfiles)
	case r.has("seconds"):
		return errdefs.Invalid("seconds applies only to the CPU profile: compare two others with go tool pprof -base")
	default:
		if gc > 0 {
			runtime.GC()
		}
		err = pprof.Lookup(name).WriteTo(&body, max(debug, 0))
	}
	if err != nil {
		return err
	}
	r.SetContentType("application/octet-stream")
	if debug > 0 {
		r.SetContentType(plainText)
	}
	r.SetBody(body.Bytes())
	return nil
}

// profileCPU may take longer than the write timeout, which starts when the handler returns.
func (r *request) profileCPU(body *bytes.Buffer, seconds int) error {
	if seconds < 1 || seconds > maxProfileSeconds {
		return errdefs.Invalid("seconds must be from 1 to %d", maxProfileSeconds)
	}
	if pprof.StartCPUProfile(body) != nil {
		return errdefs.Unavailable("another CPU profile is being recorded: try again when it has ended")
	}
	_ = wake.Sleep(r.s.stopping, time.Duration(seconds)*time.Second) // a stop only shortens the profile
	pprof.StopCPUProfile()
	return nil
}

// showDebugReport responds with this node's settings and recent logs, without secrets.
func (r *request) showDebugReport() error {
	r.note(audit.New("debug.report"))
	return r.result(r.s.cfg.DebugReport())
}
