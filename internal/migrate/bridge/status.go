package bridge

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/nacosclient"
)

// Status is the bridge's status as reported to operators.
type Status struct {
	On         bool     `json:"on"`
	ID         string   `json:"id,omitempty"`
	To         string   `json:"to,omitempty"`
	User       string   `json:"user,omitempty"`
	Namespaces []string `json:"namespaces,omitempty"`
	Groups     []string `json:"groups,omitempty"`
	Services   []string `json:"services,omitempty"`

	MergePersistent bool `json:"mergePersistent,omitempty"`
	TakeOver        bool `json:"takeOver,omitempty"`
	HandOver        bool `json:"handOver,omitempty"`

	Leader  string `json:"leader,omitempty"`  // address of the leader; "" for this node
	Version string `json:"version,omitempty"` // of the remote
	Problem string `json:"problem,omitempty"` // why the sides are out of sync; "" if in sync
	// RegistrationsProblem is why the bridge cannot tell an application's change from an operator's.
	RegistrationsProblem string `json:"registrationsProblem,omitempty"`

	Local      int      `json:"here"`                // instances that applications have registered locally
	Remote     int      `json:"there"`               // mirrored instances: registered on the remote only
	Remaining  []string `json:"remain,omitempty"`    // services with mirrored instances, truncated
	OnlyRemote []string `json:"onlyThere,omitempty"` // services with only mirrored instances, not all offline, truncated

	Configs   int      `json:"configurations"`
	Conflicts []string `json:"conflicts,omitempty"` // recent conflicts and their winners, newest last
	Missing   int      `json:"missing,omitempty"`   // configs missing on the remote that await a decision

	// Differences are those that the sync has found and not resolved, truncated. Only
	// [Bridge.Verify] can tell that there are no others.
	Differences []Difference `json:"differences,omitempty"`
}

// Nodes returns the addresses of the remote's nodes. The bridge reads from the first that responds.
func (s Status) Nodes() []string { return Settings{To: s.To}.addresses() }

// maxRemaining limits the length of the lists in a [Status].
const maxRemaining = 100

// Status returns the bridge's status. leader is the address of its leader, or "" for this node.
func (b *Bridge) Status(leader string) (Status, error) {
	settings, err := b.Settings()
	if err != nil || !settings.On() {
		return Status{}, err
	}
	out := Status{
		On:         true,
		ID:         settings.ID,
		To:         settings.To,
		User:       settings.User,
		Namespaces: settings.Namespaces,
		Groups:     settings.Groups,
		Services:   settings.Services,
		Leader:     leader,

		MergePersistent: settings.MergePersistent,
		TakeOver:        settings.TakeOver,
		HandOver:        settings.HandOver,
	}
	if settings.TakeOver {
		out.RegistrationsProblem = b.registrationsProblem()
	}
	out.Conflicts, err = readConflicts(b.cfg.Documents, settings)
	if err != nil {
		return out, err
	}
	for key := range b.cfg.Views.Services("") {
		view := b.cfg.Views.View(key)
		if view == nil || !settings.selects(key) {
			continue
		}
		mirrored, online := 0, false
		all := view.Registered()
		for _, in := range all {
			if in.Client.IsMirror() {
				mirrored++
				online = online || in.Enabled
			}
		}
		out.Local, out.Remote = out.Local+len(all)-mirrored, out.Remote+mirrored
		if mirrored > 0 && len(out.Remaining) < maxRemaining {
			out.Remaining = append(out.Remaining, key.String())
		}
		if online && mirrored == len(all) && len(out.OnlyRemote) < maxRemaining {
			out.OnlyRemote = append(out.OnlyRemote, key.String())
		}
	}
	if s := b.current(); s != nil {
		out.Version, out.Problem = s.server.Version(), s.problem()
		s.mu.Lock()
		syncer := s.syncer
		s.mu.Unlock()
		if syncer != nil {
			syncer.fillStatus(&out)
		}
	} else if leader == "" {
		out.Problem = errConnecting.Error()
	}
	return out, nil
}

// problem returns why the two sides are out of sync, or "" if they are in sync.
func (s *session) problem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.connErr != nil {
		return s.connErr.Error()
	}
	if s.leader && s.discoverErr != nil {
		return "cannot list the services of the remote server: " + s.discoverErr.Error()
	}
	for namespace, ns := range s.namespaces {
		if !ns.up {
			return fmt.Sprintf("the services of namespace %s are not being synced: reconnecting to the remote server", namespace)
		}
	}
	for key, err := range s.rejected {
		return fmt.Sprintf("cannot register a persistent instance of service %s on the remote server: %v", key, err)
	}
	if s.publisher != nil {
		if err := s.publisher.Problem(); err != nil {
			return "cannot register instances on the remote server: " + err.Error()
		}
	}
	return ""
}

// Set starts or reconfigures the bridge with the JSON settings in body, after checking that the
// remote is reachable with them, and that no local content would be lost. If body has the field
// "missing", Set instead records the operator's decision on the configs that are missing from the
// remote: [MissingRemoved] or [MissingLost]. If it has the field "imported", Set records that [Imported].
func (b *Bridge) Set(ctx context.Context, body []byte) error {
	var request struct {
		Missing  string
		Imported *Imported
	}
	switch err := json.Unmarshal(body, &request); {
	case err == nil && request.Missing != "":
		return b.resolveMissing(ctx, request.Missing)
	case err == nil && request.Imported != nil:
		return b.recordImport(ctx, request.Imported)
	}
	settings, err := b.parseSettings(body)
	if err != nil {
		return err
	}
	s, err := b.probe(ctx, settings)
	if err != nil {
		return err
	}
	defer s.server.Close()
	if !settings.Force {
		if err := s.checkNoOverwrite(ctx); err != nil {
			return err
		}
	}
	settings.Force = false
	return b.put(ctx, settings)
}

// parseSettings parses the settings in a request, and assigns their ID.
func (b *Bridge) parseSettings(body []byte) (settings Settings, err error) {
	if err := json.Unmarshal(body, &settings); err != nil {
		return settings, errdefs.Invalid("invalid bridge settings: %v", err)
	}
	if !settings.On() {
		return settings, errdefs.Invalid("the address of the remote server is missing")
	}
	if current, err := b.Settings(); err == nil && current.sameRemote(settings) && current.MergePersistent != settings.MergePersistent {
		return settings, errdefs.Rejected("a running bridge cannot change whether it merges persistent instances: stop it first")
	}
	return b.withID(settings)
}

// withID assigns the ID of the running bridge if that has the same remote, and otherwise a new one.
func (b *Bridge) withID(settings Settings) (Settings, error) {
	current, err := b.Settings()
	settings.ID = current.ID
	if !current.sameRemote(settings) {
		settings.ID = rand.Text()
	}
	return settings, err
}

// probe returns a session with the first remote server that is reachable.
func (b *Bridge) probe(ctx context.Context, settings Settings) (*session, error) {
	var reasons []string
	for i := range settings.addresses() {
		s, err := b.newSession(settings, i)
		if err != nil {
			return nil, errdefs.Invalid("%v", err)
		}
		for range 2 { // a cached token may have become invalid
			err = s.server.Handshake(ctx)
			if err != nil {
				break
			}
			_, err = s.server.API.Keys(ctx)
			if !nacosclient.Denied(err) {
				break
			}
		}
		if nacosclient.Denied(err) && settings.User == "" {
			err = fmt.Errorf("the remote server requires authentication; specify one of its administrators with --user: %w", err)
		}
		if err == nil {
			return s, nil
		}
		reasons = append(reasons, err.Error())
		s.server.Close()
	}
	return nil, errdefs.Rejected("cannot use the remote server: %s", strings.Join(reasons, "; "))
}

func (b *Bridge) put(ctx context.Context, settings Settings) error {
	body, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	return putDocument(ctx, b.cfg.Documents, Document, body)
}

// addresses returns the addresses of the remote servers.
func (s Settings) addresses() []string {
	all := strings.Split(s.To, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// serverOptions returns the options for the i-th remote server, wrapping around.
func (s Settings) serverOptions(i int) nacos.Options {
	all := s.addresses()
	return nacos.Options{URL: all[i%len(all)], User: s.User, Password: s.Password, TLS: s.GRPCTLS, BridgeID: s.ID, KeepOverrides: s.HandOver}
}
