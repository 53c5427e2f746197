package handover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Member is a listed node, and who was found there.
type Member struct {
	Address string `json:"address"`
	Ours    bool   `json:"nactor"`            // a node of ours
	Version string `json:"version,omitempty"` // of Nacos
	Problem string `json:"problem,omitempty"` // why it does not answer; "": it does

	standalone bool
	sees       []distro.Member
}

// askTime bounds one question to a node.
const askTime = 5 * time.Second

// Survey asks a node for the members of its cluster, and all of them who they are.
func Survey(ctx context.Context, c *distro.Client, address string) ([]Member, error) {
	ask, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	listed, err := c.Node(address).Nodes(ask)
	if _, refused := errors.AsType[*nacosclient.Refusal](err); refused {
		if m := look(ctx, c, address); m.later() {
			return []Member{m}, nil // Nacos 3 has no such list any more
		}
	}
	if err != nil {
		return nil, err
	}
	members := make([]Member, len(listed))
	var wg sync.WaitGroup
	for i, m := range listed {
		wg.Go(func() { members[i] = look(ctx, c, m.Address) })
	}
	wg.Wait()
	return members, nil
}

// look finds out who is at an address.
func look(ctx context.Context, c *distro.Client, address string) Member {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	m := Member{Address: address}
	catalog := c.Catalog(address)
	defer catalog.Close()
	state, err := catalog.State(ctx)
	if err == nil {
		m.Version, m.standalone = state.Version, state.Standalone
		m.Ours, err = c.Node(address).IsNactor(ctx)
	}
	switch {
	case err != nil || m.later():
	case m.Ours:
		_, err = catalog.Get(ctx, "/v1/console/health/readiness", nil)
	default:
		m.sees, err = c.Node(address).Nodes(ctx)
	}
	if err != nil {
		m.Problem = err.Error()
	}
	return m
}

func read(ctx context.Context, c *nacosclient.Client, path string, v any) error {
	body, err := c.Get(ctx, path, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("GET %s of %s: %w", path, c.Name(), err)
	}
	return nil
}

// later reports whether a Java node is of 3.0 or later.
func (m Member) later() bool {
	return m.Version != "" && !m.Ours && !naming.ParseNacosVersion(m.Version).Before(3, 0)
}

// Java returns the Java nodes that answer.
func Java(members []Member) []string {
	var out []string
	for _, m := range members {
		if !m.Ours && m.Problem == "" {
			out = append(out, m.Address)
		}
	}
	return out
}
