// Package service has nactor service and nactor instance.
package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/nacosclient/admin"
)

// Command returns nactor service.
func Command() *cobra.Command {
	c := &cobra.Command{
		Use:     "service",
		Short:   "List, show and watch services",
		Example: `  nactor service show orders -g SHOP`,
	}
	c.AddCommand(serviceListCommand(), serviceShowCommand(), serviceWatchCommand())
	return c
}

func statusOf(in admin.Instance) string {
	switch {
	case !in.Enabled:
		return "offline"
	case !in.Healthy:
		return "unhealthy"
	}
	return "healthy"
}

func metadataOf(in admin.Instance) string {
	var pairs []string
	for _, k := range slices.Sorted(maps.Keys(in.Metadata)) {
		pairs = append(pairs, k+"="+in.Metadata[k])
	}
	return cli.Cell(strings.Join(pairs, ","))
}

// serviceScope addresses the services of a namespace.
type serviceScope struct{ cli.Scope }

// Command also completes the first argument with service names, and the second with addresses.
func (s *serviceScope) Command(c *cobra.Command) *cobra.Command {
	c.ValidArgsFunction = s.CompleteInNamespace(func(ctx context.Context, args []string) (names []string, err error) {
		if len(args) > 0 {
			list, err := s.instances(ctx, args[0])
			for _, in := range list {
				names = append(names, in.Address())
			}
			return names, err
		}
		list, err := s.Client().SearchServices(ctx, admin.ServiceFilter{Namespace: s.Namespace, Group: s.GroupOrDefault()})
		for _, service := range list {
			names = append(names, service.Name)
		}
		return names, err
	})
	return s.Scope.Command(c)
}

// grouped returns group@@name for a service, which may already be given that way.
func (s *serviceScope) grouped(name string) string {
	if strings.Contains(name, "@@") {
		return name
	}
	return s.GroupOrDefault() + "@@" + name
}

// instances returns all instances of a service, including offline ones.
func (s *serviceScope) instances(ctx context.Context, name string) ([]admin.Instance, error) {
	list, err := s.Client().Instances(ctx, s.Namespace, s.grouped(name))
	return list, s.explainUnknown(name, err)
}

func (s *serviceScope) explainUnknown(name string, err error) error {
	if errors.Is(err, admin.ErrNoService) {
		return exit.NotFoundf("there is no service %s in namespace %s: check --namespace and --group", s.grouped(name), s.Namespace)
	}
	return err
}

func serviceListCommand() *cobra.Command {
	var s serviceScope
	return s.Scope.Command(&cobra.Command{
		Use:   "list [TEXT]",
		Short: "List the services of a namespace, or those whose names contain TEXT",
		Long: "Lists the services of a namespace, or those whose names contain TEXT. Services that\n" +
			"have an outage (clients, but no available instance) come first.",
		Example: `  nactor service list --namespace prod`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			filter := admin.ServiceFilter{Namespace: s.Namespace, Group: s.Group, NamePart: strings.Join(args, "")}
			list, err := s.Client().SearchServices(cmd.Context(), filter)
			if err == nil {
				list, err = s.withOutages(cmd.Context(), list, filter)
			}
			if err != nil {
				return err
			}
			return s.Print(cmd, list, func(w io.Writer) {
				endRow := func(outage string) {
					if len(list) > 0 && list[0].Outage != nil {
						fmt.Fprint(w, "\t", outage)
					}
					fmt.Fprintln(w)
				}
				fmt.Fprint(w, "SERVICE\tGROUP\tHEALTHY\tINSTANCES")
				endRow("OUTAGE")
				for _, service := range list {
					fmt.Fprintf(w, "%s\t%s\t%d\t%d", cli.Cell(service.Name), cli.Cell(service.Group), service.Healthy, service.Instances)
					endRow(describeOutage(service.Outage))
				}
			})
		},
	})
}

func serviceShowCommand() *cobra.Command {
	var s serviceScope
	return s.Command(&cobra.Command{
		Use:   "show SERVICE",
		Short: "List the instances of a service",
		Long: `Lists all instances of a service, including offline ones. The column OVERRIDE shows
what operators have set, and what the application has registered instead.
A persistent instance that is marked "not checked" keeps its last health state.
Exits with 7 if the service does not exist.`,
		Example: `  nactor service show orders -g SHOP`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, kept, err := s.Client().InstancesWithOverrides(cmd.Context(), s.Namespace, s.grouped(args[0]))
			if err != nil {
				return s.explainUnknown(args[0], err)
			}
			if err := s.Client().MarkUnchecked(cmd.Context(), s.Namespace, s.grouped(args[0]), list); err != nil {
				return s.explainUnknown(args[0], err)
			}
			return s.Print(cmd, list, func(w io.Writer) {
				printInstances(w, list)
				printUnchecked(w, list)
				for _, in := range kept {
					fmt.Fprintf(w, "%s is not running, and its drain is %s.\n", cli.Cell(in.Address()), describeKeep(in.KeptUntil))
				}
			})
		},
	})
}

func printInstances(w io.Writer, list []admin.Instance) {
	overrides := slices.ContainsFunc(list, func(in admin.Instance) bool { return in.Override != nil })
	endRow := func(override string) {
		if overrides {
			fmt.Fprint(w, "\t", override)
		}
		fmt.Fprintln(w)
	}
	fmt.Fprint(w, "ADDRESS\tSTATUS\tCLUSTER\tWEIGHT\tTYPE\tMETADATA")
	endRow("OVERRIDE")
	for _, in := range list {
		kind := map[bool]string{true: "ephemeral", false: "persistent"}[in.Ephemeral]
		status := statusOf(in)
		if in.NotChecked != "" {
			status += " (not checked)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%g\t%s\t%s", cli.Cell(in.Address()), status, cli.Cell(in.Cluster), in.Weight, kind, metadataOf(in))
		override := describeOverride(in.Override, in.Registered)
		if len(in.Inferred) > 0 {
			override += "; inferred: " + strings.Join(in.Inferred, ", ")
		}
		if in.KeptUntil != 0 {
			override += "; " + describeKeep(in.KeptUntil)
		}
		if in.NewPort {
			override += "; its host is drained"
		}
		endRow(cli.Cell(override))
	}
}

// skipReasons explains the values of [adminapi.Instance.NotChecked].
var skipReasons = map[string]string{
	"type-none":         "the health check of the cluster is NONE",
	"switched-off":      "health checks are switched off",
	"server-host":       "loopback addresses are checked only with nactor.check.this-host=true",
	"forbidden-address": "link-local, multicast and cloud metadata addresses are never checked",
}

// printUnchecked prints each reason why instances are not checked.
func printUnchecked(w io.Writer, list []admin.Instance) {
	printed := map[string]bool{}
	for _, in := range list {
		if reason := in.NotChecked; reason != "" && !printed[reason] {
			printed[reason] = true
			fmt.Fprintf(w, "Not checked: %s.\n", cmp.Or(skipReasons[reason], cli.Sanitize(reason)))
		}
	}
}

func describeOverride(set, registered *adminapi.InstanceValues) string {
	if set == nil || registered == nil {
		return ""
	}
	var parts []string
	if set.Enabled != nil && registered.Enabled != nil {
		state := map[bool]string{true: "online", false: "offline"}
		parts = append(parts, fmt.Sprintf("%s (registered: %s)", state[*set.Enabled], state[*registered.Enabled]))
	}
	if set.Weight != nil && registered.Weight != nil {
		parts = append(parts, fmt.Sprintf("weight %g (registered: %g)", *set.Weight, *registered.Weight))
	}
	for _, k := range slices.Sorted(maps.Keys(set.Metadata)) {
		parts = append(parts, fmt.Sprintf("%s=%s (registered: %s)", k, set.Metadata[k], cmp.Or(registered.Metadata[k], "none")))
	}
	return strings.Join(parts, ", ")
}

// instanceEvent is a change that nactor service watch has seen.
type instanceEvent struct {
	Time     time.Time      `json:"time"`
	Event    string         `json:"event"` // added, changed or removed
	Instance admin.Instance `json:"instance"`
}

// instanceEvents returns the differences between two lists of instances.
func instanceEvents(before, after []admin.Instance, at time.Time) (events []instanceEvent) {
	type id struct{ cluster, address string }
	old := map[id]admin.Instance{}
	for _, in := range before {
		old[id{in.Cluster, in.Address()}] = in
	}
	for _, in := range after {
		key := id{in.Cluster, in.Address()}
		if previous, known := old[key]; !known {
			events = append(events, instanceEvent{at, "added", in})
		} else if !reflect.DeepEqual(previous, in) {
			events = append(events, instanceEvent{at, "changed", in})
		}
		delete(old, key)
	}
	for _, in := range before {
		if _, gone := old[id{in.Cluster, in.Address()}]; gone {
			events = append(events, instanceEvent{at, "removed", in})
		}
	}
	return events
}

func serviceWatchCommand() *cobra.Command {
	var s serviceScope
	c := s.Command(&cobra.Command{
		Use:   "watch SERVICE",
		Short: "Print the instances of a service, and then each change",
		Long: `Polls a service every second until it is interrupted, and prints a line for each
instance that was added, changed or removed. The service need not exist yet.`,
		Example: `  nactor service watch orders -g SHOP`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, stop := cli.Interruptible(cmd.Context())
			defer stop()
			return s.watch(ctx, cmd, args[0])
		},
	})
	s.Resolver.AllowUnknown = true // the service may be the first of its namespace
	_ = c.Flags().MarkHidden(cli.AllowUnknownFlag)
	return c
}

func (s *serviceScope) watch(ctx context.Context, cmd *cobra.Command, name string) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var known []admin.Instance
	for first, lastErr := true, ""; ; first = false {
		list, err := s.instances(ctx, name)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil, exit.Code(err) == exit.NotFound:
			for _, e := range instanceEvents(known, list, time.Now()) {
				in := e.Instance
				if err := s.Print(cmd, e, func(w io.Writer) {
					fmt.Fprintf(w, "%s  %-7s  %-21s  %-9s  weight %g  %s\n",
						e.Time.Format(time.TimeOnly), e.Event, cli.Cell(in.Address()), statusOf(in), in.Weight, metadataOf(in))
				}); err != nil {
					return err
				}
			}
			known = list
		case first:
			return err
		default:
			s.Reconnect() // try the other servers
		}
		if text := fmt.Sprint(cmp.Or(err, exit.ErrSilent)); text != lastErr {
			if lastErr = text; text != "" {
				fmt.Fprintf(cmd.ErrOrStderr(), "nactor: %s; still watching\n", cli.Sanitize(text))
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}
