package bridge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// StopResult is the outcome of [Bridge.Stop].
type StopResult struct {
	Stopped bool `json:"stopped"`
	// Problem is why the sides could not be compared in full. Report may then be nil.
	Problem string  `json:"problem,omitempty"`
	Report  *Report `json:"report,omitempty"` // what still differs after the last sync
	// SyncProblem is why the last sync has failed or has not run.
	SyncProblem string `json:"syncProblem,omitempty"`
	// Unmoved are the instances that only the bridge lists on the server that applications move to.
	Unmoved PreviewList `json:"unmoved,omitzero"`
}

// Refusal returns why the bridge was not stopped, or nil if it was.
func (r StopResult) Refusal() error {
	if r.Stopped {
		return nil
	}
	if r.Problem != "" {
		return errdefs.Unavailable("compare with the remote server: %s; the bridge keeps running: see nactor bridge stop --help", r.Problem)
	}
	blocking := slices.DeleteFunc(slices.Clone(r.Report.Differences), func(d Difference) bool { return !d.Blocking() })
	if len(blocking) == 0 {
		return errdefs.Rejected("the bridge keeps running, because %d instances have not moved yet, such as %s: see nactor bridge stop --help",
			r.Unmoved.Count, r.Unmoved.Names[0])
	}
	return errdefs.Rejected("the bridge keeps running, "+
		"because %d configs or gray releases exist only on the remote server, such as %s: see nactor bridge stop --help",
		len(blocking), blocking[0].Name)
}

func (r StopResult) blocked() bool {
	return r.Unmoved.Count > 0 || slices.ContainsFunc(r.Report.Differences, Difference.Blocking)
}

// Blocking reports whether stopping the bridge would leave a config or gray release behind.
func (d Difference) Blocking() bool {
	return d.Synced && d.State == RemoteOnly && (d.Kind == KindConfig || d.Kind == KindGray)
}

// The limits on the steps of [Bridge.Stop].
const (
	stopProbeTimeout = 45 * time.Second
	// acceptTimeout is how long the leader may take to start the last sync.
	acceptTimeout   = 20 * time.Second
	fullSyncTimeout = 10 * time.Minute
	// expiryInterval is how often both kinds of server drop expired subscriptions.
	expiryInterval = 5 * time.Second
)

// Stop syncs everything one last time, compares both sides, and stops the bridge. The instances
// that it has registered are then removed from both sides. Unless force is set, the bridge keeps
// running if there is a [Difference.Blocking] or an instance that has not moved, or if a reachable
// remote could not be checked for those. also names namespaces that the remote may not reveal.
func (b *Bridge) Stop(ctx context.Context, force bool, also []string) (out StopResult, err error) {
	if err := checkNamespaces(also); err != nil {
		return out, err
	}
	if settings, err := b.Settings(); err != nil && !force {
		return out, err
	} else if err == nil && settings.On() {
		if err := b.finish(ctx, settings, also, &out); err != nil {
			out.Problem = err.Error()
			if !force && !b.unusable(ctx, settings) {
				return out, nil
			}
		} else if !force && out.blocked() {
			return out, nil
		}
	}
	ctx = context.WithoutCancel(ctx) // even if the comparison timed out
	b.keepDrains(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	if err := b.put(ctx, Settings{}); err != nil {
		return StopResult{}, err
	}
	out.Stopped = true
	return out, nil
}

// finish has the leader sync everything, and then compares both sides. It returns an error if
// anything may exist unnoticed on the remote alone.
func (b *Bridge) finish(ctx context.Context, settings Settings, also []string, out *StopResult) error {
	probeCtx, cancel := context.WithTimeout(ctx, stopProbeTimeout)
	defer cancel()
	s, err := b.probe(probeCtx, settings)
	if err != nil {
		return err
	}
	defer s.server.Close()
	if err := s.checkNoRemoteBridge(probeCtx); err != nil {
		return err
	}
	b.outlastSubscriptions(ctx)
	if err := awaitFullSync(ctx, b.cfg.Documents, also); err != nil {
		out.SyncProblem = err.Error()
	}
	report, err := s.verify(ctx, also, true)
	if err != nil {
		return err
	}
	out.Report, out.Unmoved = &report, b.unmoved(settings)
	for _, d := range report.Differences {
		if d.Synced && d.Kind == KindConfig && d.State == Unreadable {
			return errors.New(d.String())
		}
	}
	return nil
}

// unmoved returns the instances that a stop would take from the consumers that have moved: the
// mirrored ones, or in a hand-over those that have a copy.
func (b *Bridge) unmoved(settings Settings) (out PreviewList) {
	for _, key := range slices.SortedFunc(b.cfg.Views.Services(""), naming.Key.Compare) {
		view := b.cfg.Views.View(key)
		if view == nil || !settings.selects(key) {
			continue
		}
		for _, in := range view.Registered() {
			if in.Ephemeral && in.Client.IsMirror() != settings.HandOver {
				out.add(key.String() + " " + instancePart(in))
			}
		}
	}
	return out
}

// outlastSubscriptions waits while a 1.x client may have just moved, in either direction. The server that
// it has left pushes to it until its subscription expires, and after the stop those lists would be empty.
func (b *Bridge) outlastSubscriptions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, min(b.cfg.Contents.Settings.Switches().SubscriptionTTL()+2*expiryInterval, fullSyncTimeout/2))
	defer cancel()
	for b.cfg.UDPSubscribers(ctx) && wake.Sleep(ctx, expiryInterval) == nil {
	}
}

// unusable reports whether trying again is pointless: no server of the remote responds, or it runs
// a bridge itself.
func (b *Bridge) unusable(ctx context.Context, settings Settings) bool {
	for i := range settings.addresses() {
		s, err := b.newSession(settings, i)
		if err != nil {
			continue
		}
		state, err := s.server.State(context.WithoutCancel(ctx)) // it has a timeout of its own
		s.server.Close()
		if _, silent := errors.AsType[*nacosclient.TransportError](err); !silent {
			return state.Bridge != ""
		}
	}
	return true
}

// Only the leader writes the baseline, so other nodes request a full sync through the store.
const fullSyncDocument = Document + "/full-sync"

// fullSync is a request for a full sync. The document is empty once that has succeeded.
type fullSync struct {
	Accepted bool     `json:"accepted"`
	Also     []string `json:"also,omitempty"`
	Failure  string   `json:"failure,omitempty"` // ends the request
}

// pending reports whether there is a request that the leader has yet to serve.
func (r *fullSync) pending() bool { return r != nil && r.Failure == "" }

func readFullSync(documents Documents) (request *fullSync, version uint64, err error) {
	data, version, err := documents.Document(fullSyncDocument)
	if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, &request)
	}
	return request, version, err
}

// awaitFullSync requests a full sync, and returns an error if that fails or is overdue.
func awaitFullSync(ctx context.Context, documents Documents, also []string) error {
	data, err := json.Marshal(fullSync{Also: also})
	if err == nil {
		err = putDocument(ctx, documents, fullSyncDocument, data)
	}
	for start := time.Now(); err == nil && wake.Sleep(ctx, pollInterval) == nil; {
		switch request, _, err := readFullSync(documents); {
		case err != nil, request == nil:
			return err
		case request.Failure != "":
			return errors.New(request.Failure)
		case !request.Accepted && time.Since(start) > acceptTimeout:
			return errors.New("the bridge leader did not start it in time")
		case time.Since(start) > fullSyncTimeout:
			return errors.New("the bridge leader did not finish it in time")
		}
	}
	return cmp.Or(err, ctx.Err())
}

// acceptFullSync accepts the pending request for a full sync. It returns the namespaces that the
// request names, and the function to call with the outcome, which is nil if there is no request. If
// a write fails, the request stays and is served again.
func acceptFullSync(ctx context.Context, documents Documents) (also []string, done func(error)) {
	request, version, _ := readFullSync(documents)
	if !request.pending() {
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
	return request.Also, func(err error) {
		var outcome []byte
		if err != nil {
			outcome, _ = json.Marshal(fullSync{Accepted: true, Failure: err.Error()})
		}
		if ctx.Err() == nil { // otherwise the sync was cut short, and the next leader repeats it
			_, _ = documents.PutDocument(ctx, fullSyncDocument, version, outcome)
		}
	}
}
