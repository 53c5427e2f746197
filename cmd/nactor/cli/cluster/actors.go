package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/valyala/fastjson"
	"golang.org/x/term"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/nacosclient/admin"
)

// actorsOptions are the flags and the argument of nactor actors.
type actorsOptions struct {
	server        cli.Target
	filter        admin.ActorFilter
	name          string // an identity, or a part of one
	page, size    int
	asJSON, watch bool
}

// ActorsCommand returns nactor actors.
func ActorsCommand() *cobra.Command {
	var o actorsOptions
	kinds, sorts := adminapi.ActorKinds(), adminapi.ActorSorts()
	c := &cobra.Command{
		Use:   "actors [identity]",
		Short: "List or inspect the actors of a cluster",
		Long: `Lists the actors of a running cluster. With an identity, it shows that actor in detail,
and with a part of an identity, it lists the actors that match. An idle actor is
passivated (unloaded), and inspecting it does not activate it.

--sort takes a second to measure the column RATE. For a service, RATE counts the
requests, including heartbeats, that reach the node that hosts its actor. For a
client, RATE counts its messages.

The kinds of actors:
  service  a service, in the 1.x and 2.0 data models (identity: namespace@@group@@service)
  client   a connected 2.x client
  upgrade  the upgrade coordinator (identity: cluster)
  rollout  the driver of config rollouts, while a rollout is active (identity: rollouts)`,
		Example: `  # Watch the busiest actors, as with top
  nactor actors --sort rate --watch

  # Find the actors whose identity contains "orders"
  nactor actors orders

  # Inspect a service, and the upgrade coordinator
  nactor actors public@@DEFAULT_GROUP@@orders
  nactor actors cluster`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			switch {
			case o.page < 1 || o.size < 1:
				return exit.With(exit.Usage, errors.New("--page and --size must be at least 1"))
			case o.filter.Kind != "" && !slices.Contains(kinds, o.filter.Kind):
				return exit.With(exit.Usage, fmt.Errorf("--kind %q is not one of %s", o.filter.Kind, strings.Join(kinds, ", ")))
			case o.filter.Sort != "" && !slices.Contains(sorts, o.filter.Sort):
				return exit.With(exit.Usage, fmt.Errorf("--sort %q is not one of %s", o.filter.Sort, strings.Join(sorts, ", ")))
			case len(args) == 1: // it may begin with the name of a namespace; an unknown one has no actors
				resolver := cli.NamespaceResolver{AllowUnknown: true}
				if o.name, err = resolver.ResolvePrefix(cmd, args[0], "@@", cli.NewClient(o.server.Address()).Client); err != nil {
					return err
				}
			}
			if !o.watch {
				return o.print(cmd.Context(), cmd.OutOrStdout())
			}
			return cli.Watch(cmd.Context(), cmd.OutOrStdout(), func(ctx context.Context, screen io.Writer) error {
				if _, lines, err := term.GetSize(int(os.Stdout.Fd())); err == nil && lines > 0 && !cmd.Flags().Changed("size") {
					o.size = max(1, lines-12) // or the first rows would scroll away
				}
				if err := o.print(ctx, screen); err != nil {
					fmt.Fprintln(screen, cli.Sanitize(err.Error()))
				}
				return nil
			})
		},
	}
	f := c.Flags()
	o.server.AddFlag(c)
	f.StringVar(&o.filter.Kind, "kind", "", "filter by `kind`: "+strings.Join(kinds, ", "))
	f.StringVar(&o.filter.State, "state", "", "filter by `state`: active or passivated")
	f.StringVar(&o.filter.Node, "node", "", "filter by node, as `host:port`")
	f.StringVar(&o.filter.NamePart, "name", "", "filter by identities that contain `text`")
	f.StringVar(&o.filter.Sort, "sort", "", "sort by `column`, in descending order: "+strings.Join(sorts, ", "))
	f.IntVar(&o.page, "page", 1, "page number")
	f.IntVar(&o.size, "size", 50, "actors per page")
	f.BoolVar(&o.asJSON, "json", false, "print the response as JSON")
	f.BoolVar(&o.watch, "watch", false, "refresh every second until Ctrl+C")
	c.MarkFlagsMutuallyExclusive("json", "watch")
	return c
}

func (o *actorsOptions) print(ctx context.Context, w io.Writer) error {
	body, err := cli.Ask(&o.server, func(c *admin.Client) ([]byte, error) { return o.fetch(ctx, c) })
	switch {
	case errors.Is(err, admin.ErrNoActor):
		return fmt.Errorf("there is no actor %s: see nactor actors, which lists them", cli.Sanitize(o.name))
	case err != nil:
		return err
	case o.asJSON:
		return cli.PrintJSON(w, body)
	case o.filter.Sort != "" || o.name != "" || o.watch:
		return printTable(w, body, "pid") // it repeats the identity, and would push the figures off the screen
	}
	return printTable(w, body)
}

// fetch returns the details of the actor that o.name identifies, or else a list.
func (o *actorsOptions) fetch(ctx context.Context, c *admin.Client) ([]byte, error) {
	filter := o.filter
	if o.name != "" {
		if body, err := c.ActorJSON(ctx, o.name); !errors.Is(err, admin.ErrNoIdentity) {
			return body, err
		}
		filter.NamePart = o.name
	}
	body, err := c.ActorsJSON(ctx, filter, o.page, o.size)
	noMatch := fastjson.GetInt(body, "data", "count") == 0 && !fastjson.Exists(body, "data", "incomplete")
	if err == nil && o.name != "" && noMatch {
		err = admin.ErrNoActor
	}
	return body, err
}
