package configdir

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
)

// Status says what has become of a change.
type Status string

// The statuses.
const (
	Planned Status = "not applied"
	Applied Status = "applied"
	Unknown Status = "unknown" // the write was sent, but has no certain outcome
)

// Apply makes the changes in order, and sets their status. It stops at the first failure, which is a
// [ConflictError] if the config has changed since the plan.
func (p *Plan) Apply(ctx context.Context) error {
	for _, c := range p.Changes { // so that a conflict rarely leaves half of a plan applied
		if err := p.verify(ctx, c); err != nil {
			return err
		}
	}
	for _, c := range p.Changes {
		// Compare-and-set covers only the content, and Nacos ignores it in part.
		if err := p.verify(ctx, c); err != nil {
			return err
		}
		if err := p.write(context.WithoutCancel(ctx), c); err != nil { // an interrupt must not hide the outcome
			return err
		}
	}
	return nil
}

// CheckHotfixes fails with a [ConflictError] if the plan would overwrite or delete a hotfix.
func (p *Plan) CheckHotfixes() error {
	var names []string
	for _, c := range p.Changes {
		if c.Hotfix {
			names = append(names, c.String())
		}
	}
	if len(names) == 0 {
		return nil
	}
	return conflict("nothing was applied, because these configs were published on the server, and not from a directory: "+
		"pull or copy those changes into the files, or add --plan %s to overwrite them\n%s", p.ID, strings.Join(names, "\n"))
}

// Adopt marks the direct versions that equal their files as applied, so that the next edit of such a
// file does not count as undoing a hotfix. It changes nothing else.
func (p *Plan) Adopt(ctx context.Context) error {
	for _, state := range p.adopted {
		if err := p.server.MarkApplied(ctx, state); err != nil && !nacosclient.Stale(err) {
			return fmt.Errorf("mark config %s as applied: %w", state.Key, err)
		}
	}
	return nil
}

// Touched reports whether any change may have been applied.
func (p *Plan) Touched() bool { return len(p.Changes) > 0 && p.Changes[0].Status != Planned }

func (p *Plan) verify(ctx context.Context, c *Change) error {
	changed, err := p.server.Changed(ctx, c.state.Key, c.state)
	switch {
	case err != nil:
		return fmt.Errorf("read config %s: %w", c.state.Key, err)
	case changed:
		return c.conflict()
	}
	return nil
}

func (c *Change) conflict() error {
	return conflict("config %s has changed since the plan was made: see nactor config history", c.state.Key)
}

func (p *Plan) write(ctx context.Context, c *Change) (err error) {
	switch c.Action {
	case Create:
		err = p.server.PutConfig(ctx, c.state.Key, c.after, configs.AbsentMD5)
	case Update:
		err = p.server.PutConfig(ctx, c.state.Key, c.after, configs.MD5(c.before.Content))
	case Delete:
		err = p.server.RemoveIf(ctx, c.state.Key, configs.MD5(c.before.Content))
	}
	if err == nil {
		c.Status = Applied
		return nil
	}
	if nacosclient.Stale(err) {
		return c.conflict()
	}
	// After a timeout, here or in the server or a proxy, the write may still take effect.
	statusErr, responded := errors.AsType[*nacosclient.StatusError](err)
	if !responded || statusErr.Status >= http.StatusBadGateway {
		c.Status = Unknown
	}
	return fmt.Errorf("%s config %s: %w", c.Action, c.state.Key, err)
}
