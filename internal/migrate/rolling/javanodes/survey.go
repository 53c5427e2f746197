package javanodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Member is the result of probing a cluster member.
type Member struct {
	Address string `json:"address"`
	Nactor  bool   `json:"nactor"`            // a Nactor node rather than a Java node
	Version string `json:"version,omitempty"` // Nacos version
	Problem string `json:"problem,omitempty"` // why the probe failed; empty on success

	standalone bool
	view       []distro.Member
}

// requestTimeout limits one request to a node.
const requestTimeout = 5 * time.Second

// Survey gets the member list from the node at address and probes every member.
func Survey(ctx context.Context, c *distro.Client, address string) ([]Member, error) {
	listCtx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	listed, err := c.Node(address).Nodes(listCtx)
	if _, rejected := errors.AsType[*nacosclient.StatusError](err); rejected {
		if m := probe(ctx, c, address); m.isNacos3() {
			return []Member{m}, nil // Nacos 3 has removed this endpoint
		}
	}
	if err != nil {
		return nil, err
	}
	members := make([]Member, len(listed))
	var wg sync.WaitGroup
	for i, m := range listed {
		wg.Go(func() { members[i] = probe(ctx, c, m.Address) })
	}
	wg.Wait()
	return members, nil
}

// probe identifies the node at address.
func probe(ctx context.Context, c *distro.Client, address string) Member {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	m := Member{Address: address}
	catalog := c.Catalog(address)
	defer catalog.Close()
	state, err := catalog.State(ctx)
	if err == nil {
		m.Version, m.standalone = state.Version, state.Standalone
		m.Nactor, err = c.Node(address).IsNactor(ctx)
	}
	switch {
	case err != nil || m.isNacos3():
	case m.Nactor:
		_, err = catalog.Get(ctx, "/v1/console/health/readiness", nil)
	default:
		m.view, err = c.Node(address).Nodes(ctx)
	}
	if err != nil {
		m.Problem = err.Error()
	}
	return m
}

// CheckVersion returns an error if a later Nacos is known to run at an address.
func CheckVersion(ctx context.Context, c *distro.Client, address string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if isNactor, err := c.Node(address).IsNactor(ctx); isNactor || err != nil {
		return nil // other checks report a node that does not respond
	}
	catalog := c.Catalog(address)
	defer catalog.Close()
	state, _ := catalog.State(ctx)
	if later, _ := c.Node(address).Runs2X(ctx, state.Version); later {
		return errors.New(mixed.LaterNacosProblem(address, state.Version))
	}
	return nil
}

func getJSON(ctx context.Context, c *nacosclient.Client, path string, v any) error {
	body, err := c.Get(ctx, path, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, v); err != nil {
		return fmt.Errorf("GET %s of %s: %w", path, c.Name(), err)
	}
	return nil
}

// isNacos3 reports whether m is a Java node of Nacos 3.0 or later.
func (m Member) isNacos3() bool {
	return m.Version != "" && !m.Nactor && !naming.ParseNacosVersion(m.Version).Before(3, 0)
}

// JavaNodes returns the addresses of the Java nodes that responded.
func JavaNodes(members []Member) []string {
	var out []string
	for _, m := range members {
		if !m.Nactor && m.Problem == "" {
			out = append(out, m.Address)
		}
	}
	return out
}
