package cli

import (
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

// Scope has the flags that the config, service and instance commands share.
type Scope struct {
	Target
	Namespace, Group string
	JSON             bool
	Resolver         NamespaceResolver

	connected *admin.Client
}

// Command returns a command with the scope's flags. When it runs, s.Namespace is an ID.
func (s *Scope) Command(c *cobra.Command) *cobra.Command {
	f := s.Unscoped(c).Flags()
	f.StringVarP(&s.Namespace, "namespace", "n", naming.DefaultNamespace, "`namespace`, by ID or name")
	s.Resolver.AddFlag(c)
	f.StringVarP(&s.Group, "group", "g", "", "group `name` (default: "+naming.DefaultGroup+"; lists show all groups)")
	_ = c.RegisterFlagCompletionFunc("namespace", completeNames(s.namespaces)) // the flag exists
	c.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		s.Namespace, err = s.ResolveNamespace(cmd, s.Namespace)
		return err
	}
	return c
}

// AllNamespaces returns a command that works in all namespaces, unless --namespace names one. When it
// runs, s.Namespace is an ID or "".
func (s *Scope) AllNamespaces(c *cobra.Command) *cobra.Command {
	s.Unscoped(c).Flags().StringVarP(&s.Namespace, "namespace", "n", "", "`namespace`, by ID or name (default: all)")
	s.Resolver.AddFlag(c)
	_ = c.RegisterFlagCompletionFunc("namespace", completeNames(s.namespaces)) // the flag exists
	c.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if cmd.Flags().Changed("namespace") { // a shell variable that was not set must not select all
			s.Namespace, err = s.ResolveNamespace(cmd, s.Namespace)
			s.Namespace = cmp.Or(s.Namespace, naming.DefaultNamespace)
		}
		return err
	}
	return c
}

// Unscoped returns a command with only the flags that select the server and the output.
func (s *Scope) Unscoped(c *cobra.Command) *cobra.Command {
	s.AddFlag(c)
	c.Flags().BoolVar(&s.JSON, "json", false, "print JSON")
	return c
}

// ResolveNamespace returns the ID of the namespace with an ID or a name.
func (s *Scope) ResolveNamespace(cmd *cobra.Command, text string) (string, error) {
	return s.Resolver.Resolve(cmd, text, s.Client().Client)
}

// CompleteInNamespace is a shell completion for names in the namespace that the flags select.
func (s *Scope) CompleteInNamespace(names func(ctx context.Context, args []string) ([]string, error)) cobra.CompletionFunc {
	return completeNames(func(ctx context.Context, args []string) (_ []string, err error) {
		s.Namespace, _, err = api.ResolveNamespace(ctx, s.Namespace, s.Client().Client)
		if err != nil {
			return nil, err
		}
		return names(ctx, args)
	})
}

// GroupOrDefault returns the group of a command that names one config or service.
func (s *Scope) GroupOrDefault() string { return cmp.Or(s.Group, naming.DefaultGroup) }

// Client returns the same client for all requests of a command, so that it reads its own writes.
func (s *Scope) Client() *admin.Client {
	if s.connected == nil {
		s.connected = NewClientWith(s.Address(), api.Options{Timeout: 30 * time.Second})
	}
	return s.connected
}

// Reconnect makes the next request choose a server again.
func (s *Scope) Reconnect() { s.connected = nil }

// Print prints value as JSON with --json. Otherwise it calls text, and aligns tab-separated columns.
func (s *Scope) Print(cmd *cobra.Command, value any, text func(w io.Writer)) error {
	if s.JSON {
		return EncodeJSON(cmd.OutOrStdout(), value)
	}
	var b strings.Builder
	text(&b)
	w := NewTable(cmd.OutOrStdout())
	return cmp.Or(PrintText(w, b.String()), w.Flush())
}

func (s *Scope) namespaces(ctx context.Context, _ []string) (ids []string, err error) {
	list, err := s.Client().Namespaces(ctx)
	for _, n := range list {
		ids = append(ids, n.ID)
	}
	return ids, err
}

// completeNames returns a shell completion that offers what names returns for the arguments so far.
func completeNames(names func(ctx context.Context, args []string) ([]string, error)) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(cmd.Context(), 2*time.Second)
		defer cancel()
		list, _ := names(ctx, args) // a shell cannot show the error
		for i, name := range list {
			list[i] = Sanitize(name)
		}
		return list, cobra.ShellCompDirectiveNoFileComp
	}
}
