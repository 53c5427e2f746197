package config

import (
	"context"
	"fmt"
	"slices"

	"nactor/cmd/nactor/exit"
	"nactor/internal/configs/syntax"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/rollout"
)

// checkSyntax rejects broken text, unless force is set.
func checkSyntax(dataID, configType, content string, force bool) error {
	if p := syntax.Check(dataID, configType, content); p != nil && !force {
		return fmt.Errorf("%w; fix it, or add --force", p)
	}
	return nil
}

// reviewSyntax returns the warnings of r, for a proposal with a new check of its content: it may
// be older than the check, or than the config's type. current may be nil.
func reviewSyntax(r rollout.Status, current *admin.Config, content string) []rollout.Reason {
	if r.State != rollout.Proposed || current == nil {
		return r.Warnings
	}
	warnings := slices.DeleteFunc(r.Warnings, func(w rollout.Reason) bool { return w.Code == rollout.InvalidSyntax })
	if p := syntax.Check(r.DataID, current.Type, content); p != nil {
		warnings = append(warnings, rollout.SyntaxWarning(p))
	}
	return warnings
}

// checkProposal rejects a proposal with a syntax error. The server does not parse large content, so
// its own check is not enough.
func (s *rolloutScope) checkProposal(ctx context.Context, r rollout.Status) error {
	detail, err := s.Client().Rollout(ctx, r.Key(), r.ID)
	if err != nil {
		return err
	}
	current, err := s.read(ctx, r.Key())
	if err != nil || current == nil || r.State != rollout.Proposed || detail.Content == "" { // the server explains these
		return err
	}
	if err := checkSyntax(r.DataID, current.Type, detail.Content, s.force); err != nil {
		return exit.Conflictf("%w", err)
	}
	return nil
}
