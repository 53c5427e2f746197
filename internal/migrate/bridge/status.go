package bridge

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Status is what operators are told.
type Status struct {
	On         bool     `json:"on"`
	ID         string   `json:"id,omitempty"`
	To         string   `json:"to,omitempty"`
	User       string   `json:"user,omitempty"`
	Namespaces []string `json:"namespaces,omitempty"`
	Groups     []string `json:"groups,omitempty"`
	Services   []string `json:"services,omitempty"`

	Leader  string `json:"leader,omitempty"`  // address of the node that tells the rest; "": this one
	Version string `json:"version,omitempty"` // of the other side
	Problem string `json:"problem,omitempty"` // why not all is the same at the moment; "": it is

	Here   int      `json:"here"`             // instances that applications have registered here
	There  int      `json:"there"`            // that are listed here because they are registered on the other side, and only there
	Remain []string `json:"remain,omitempty"` // the services that these are of, the first ones

	Configurations int      `json:"configurations"`
	Conflicts      []string `json:"conflicts,omitempty"` // changes on both sides, and which one counted; the newest last
	Missing        int      `json:"missing,omitempty"`   // configurations that vanished there at once, and stay here until an operator has said what that means
}

// mostRemaining bounds how many services a status names.
const mostRemaining = 100

// Status returns how the bridge is. leader is the address of the node that leads it, "" for this one.
func (b *Bridge) Status(leader string) (Status, error) {
	is, err := b.Settings()
	if err != nil || !is.On() {
		return Status{}, err
	}
	out := Status{On: true, ID: is.ID, To: is.To, User: is.User, Namespaces: is.Namespaces, Groups: is.Groups, Services: is.Services, Leader: leader}
	for key := range b.cfg.Views.Services("") {
		view := b.cfg.Views.View(key)
		if view == nil || !is.selects(key) {
			continue
		}
		there := 0
		all := view.Registered()
		for _, in := range all {
			if in.Client.StandsIn() {
				there++
			}
		}
		out.Here, out.There = out.Here+len(all)-there, out.There+there
		if there > 0 && len(out.Remain) < mostRemaining {
			out.Remain = append(out.Remain, key.String())
		}
	}
	if s := b.current(); s != nil {
		out.Version, out.Problem = s.server.Version(), s.problem()
		s.mu.Lock()
		c := s.configs
		s.mu.Unlock()
		if c != nil {
			c.tell(&out)
		}
	} else if leader == "" {
		out.Problem = errConnecting.Error()
	}
	return out, nil
}

// tell adds how the configurations are.
func (c *configurations) tell(out *Status) {
	c.mu.Lock()
	defer c.mu.Unlock()
	out.Configurations, out.Conflicts, out.Missing = c.here, slices.Clone(c.conflicts), c.held
	if c.problem != nil && out.Problem == "" {
		out.Problem = c.problem.Error()
	}
}

// problem returns why not all is the same, "" if it is.
func (s *session) problem() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state != nil {
		return s.state.Error()
	}
	if s.leads && s.finding != nil {
		return "the services of the other side cannot be listed: " + s.finding.Error()
	}
	for namespace, is := range s.spaces {
		if !is.up {
			return fmt.Sprintf("the services of namespace %s are not followed: the connection is being made again", namespace)
		}
	}
	for key, err := range s.refused {
		return fmt.Sprintf("a persistent instance of service %s cannot be registered on the other side: %v", key, err)
	}
	if s.there != nil {
		if err := s.there.Problem(); err != nil {
			return "something cannot be registered on the other side: " + err.Error()
		}
	}
	return ""
}

// Set makes the settings in a JSON text those of the bridge. It first sees whether the other side can be reached with them. A text that
// has only "missing" says what has become of configurations that are missing there: [MissingRemoved] or [MissingLost].
func (b *Bridge) Set(ctx context.Context, text []byte) error {
	var asked struct{ Missing string }
	if json.Unmarshal(text, &asked) == nil && asked.Missing != "" {
		return b.missing(ctx, asked.Missing)
	}
	s, err := b.try(ctx, text)
	if err != nil {
		return err
	}
	s.server.Close()
	now, err := b.Settings()
	if err != nil {
		return err
	}
	if s.settings.ID = now.ID; !now.leadsWhere(s.settings) {
		s.settings.ID = rand.Text()
	}
	return b.put(ctx, s.settings)
}

// try reads settings and sees whether the other side can be reached with them.
func (b *Bridge) try(ctx context.Context, text []byte) (*session, error) {
	var is Settings
	if err := json.Unmarshal(text, &is); err != nil {
		return nil, naming.Invalid("the settings of a bridge cannot be read: %v", err)
	}
	if !is.On() {
		return nil, naming.Invalid("the address of the other side is missing")
	}
	var errs []error
	for i := range is.addresses() {
		s, err := newSession(b.cfg, is, i)
		if err != nil {
			return nil, naming.Invalid("%v", err)
		}
		err = s.server.Begin(ctx)
		if err == nil {
			_, err = s.server.Live.Keys(ctx)
		}
		if refusal, ok := errors.AsType[*nacosclient.Refusal](err); ok && refusal.Status == http.StatusForbidden && is.User == "" {
			err = fmt.Errorf("only who has signed in may read there, so name an administrator of it (--user): %w", err)
		}
		if err == nil {
			return s, nil
		}
		errs = append(errs, err)
		s.server.Close()
	}
	return nil, naming.Rejected("the other side cannot be used: %v", errors.Join(errs...))
}

// Stop ends the bridge. What it has brought leaves both sides.
func (b *Bridge) Stop(ctx context.Context) error { return b.put(ctx, Settings{}) }

func (b *Bridge) put(ctx context.Context, is Settings) error {
	text, err := json.Marshal(is)
	if err != nil {
		return err
	}
	return putDocument(ctx, b.cfg.Documents, Document, text)
}

// addresses are those of the servers of the other side.
func (s Settings) addresses() []string {
	all := strings.Split(s.To, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// server returns how to reach the i-th of them, from 0 on and over again.
func (s Settings) server(i int) nacos.Options {
	all := s.addresses()
	return nacos.Options{URL: all[i%len(all)], User: s.User, Password: s.Password, TLS: s.GRPCTLS}
}
