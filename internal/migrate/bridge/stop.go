package bridge

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"nactor/internal/naming"
)

// StopResult is the outcome of [Bridge.Stop].
type StopResult struct {
	Stopped bool `json:"stopped"`
	// Problem is why the sides could not be compared. Report is then nil.
	Problem string  `json:"problem,omitempty"`
	Report  *Report `json:"report,omitempty"` // what still differs after the last sync
}

// Refusal returns why the bridge was not stopped, or nil if it was.
func (r StopResult) Refusal() error {
	if r.Stopped || r.Report == nil {
		return nil
	}
	blocking := slices.DeleteFunc(slices.Clone(r.Report.Differences), func(d Difference) bool { return !d.Blocking() })
	return naming.Rejected("the bridge keeps running, because %d configs or gray releases exist only on the remote server, such as %s: see nactor bridge stop --help", len(blocking), blocking[0].Name)
}

// Blocking reports whether stopping the bridge would leave a config or gray release behind.
func (d Difference) Blocking() bool {
	return d.Synced && d.State == RemoteOnly && (d.Kind == KindConfig || d.Kind == KindGray)
}

// The limits on the steps of [Bridge.Stop].
const (
	stopProbeTimeout = 45 * time.Second
	// acceptTimeout is how long the leader may take to start the last sync. One of an older release
	// never does.
	acceptTimeout   = 20 * time.Second
	fullSyncTimeout = 10 * time.Minute
)

// Stop syncs everything one last time, compares both sides, and stops the bridge. The instances
// that it has registered are then removed from both sides. Unless force is set, the bridge keeps
// running if there is a [Difference.Blocking]. also names namespaces that the remote may not reveal.
func (b *Bridge) Stop(ctx context.Context, force bool, also []string) (out StopResult, err error) {
	if err := checkNamespaces(also); err != nil {
		return out, err
	}
	if settings, err := b.Settings(); err == nil && settings.On() {
		report, err := b.finish(ctx, settings, also)
		if err != nil {
			out.Problem = err.Error()
		} else if out.Report = &report; !force && slices.ContainsFunc(report.Differences, Difference.Blocking) {
			return out, nil
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), naming.MaxRequestTime) // even if the comparison timed out
	defer cancel()
	if err := b.put(ctx, Settings{}); err != nil {
		return StopResult{}, err
	}
	out.Stopped = true
	return out, nil
}

// finish has the leader sync everything, and then compares both sides.
func (b *Bridge) finish(ctx context.Context, settings Settings, also []string) (Report, error) {
	probeCtx, cancel := context.WithTimeout(ctx, stopProbeTimeout)
	defer cancel()
	s, err := b.probe(probeCtx, settings)
	if err != nil {
		return Report{}, err
	}
	defer s.server.Close()
	if err := s.checkNoRemoteBridge(probeCtx); err != nil {
		return Report{}, err
	}
	if err := awaitFullSync(ctx, b.cfg.Documents, also); err != nil {
		return Report{}, err
	}
	return s.verify(ctx, also, true)
}

// Only the leader writes the baseline, so other nodes request a full sync through the store.
const fullSyncDocument = Document + "/full-sync"

// fullSync is a request for a full sync. The document is empty once that is done.
type fullSync struct {
	Accepted bool     `json:"accepted"`
	Also     []string `json:"also,omitempty"`
}

func readFullSync(documents Documents) (request *fullSync, version uint64) {
	data, version, err := documents.Document(fullSyncDocument)
	if err != nil || json.Unmarshal(data, &request) != nil {
		return nil, 0
	}
	return request, version
}

// awaitFullSync requests a full sync, and waits until it is done or overdue.
func awaitFullSync(ctx context.Context, documents Documents, also []string) error {
	data, err := json.Marshal(fullSync{Also: also})
	if err == nil {
		err = putDocument(ctx, documents, fullSyncDocument, data)
	}
	for start := time.Now(); err == nil && sleep(ctx, pollInterval); {
		request, _ := readFullSync(documents)
		if request == nil || time.Since(start) > fullSyncTimeout || !request.Accepted && time.Since(start) > acceptTimeout {
			break
		}
	}
	return err
}

// acceptFullSync accepts the pending request for a full sync. It returns the namespaces that the
// request names, and the function to call afterwards, which is nil if there is no request. If a
// write fails, the request stays and is served again.
func acceptFullSync(ctx context.Context, documents Documents) (also []string, done func()) {
	request, version := readFullSync(documents)
	if request == nil {
		return nil, nil
	}
	request.Accepted = true
	data, err := json.Marshal(request)
	if err == nil {
		version, err = documents.PutDocument(ctx, fullSyncDocument, version, data)
	}
	if err != nil {
		return nil, nil
	}
	return request.Also, func() { _, _ = documents.PutDocument(ctx, fullSyncDocument, version, nil) }
}
