// Package timeline has nactor events, and nactor webhook, which tests the delivery of events.
package timeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/events"
	"nactor/internal/events/sentence"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

const followEvery = time.Second

// timelineReader is a run of nactor events.
type timelineReader struct {
	cli.Scope
	cmd     *cobra.Command
	filter  admin.EventFilter
	warning string // the last one printed
}

// EventsCommand returns nactor events.
func EventsCommand() *cobra.Command {
	var r timelineReader
	f := &r.filter
	var since, until timeFlag
	var limit uint
	var follow bool
	c := &cobra.Command{
		Use:   "events",
		Short: "Show what happened, and why",
		Long: `Prints the latest events of all nodes, oldest first: changes to instances and configs with
their causes, which clients have received them, and changes to the cluster. You see only
the events that you have permission to read. See docs/events.md.

--since and --until take an age such as 90s, 2h or 3d, a time of day such as 03:12 (its
latest occurrence), or a date such as "2030-01-31 03:12". Times are local, unless they
include a time zone (RFC 3339).`,
		Example: `  nactor events --service orders --since 1h
  nactor events --since 03:00 --until 03:15
  nactor events --ip 10.1.2.3 --kind instance.removed,delivery
  nactor events --follow --json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			ctx, stop := cli.Interruptible(cmd.Context())
			defer stop()
			if r.Namespace != "" {
				if f.Namespace, err = r.ResolveNamespace(cmd, r.Namespace); err != nil {
					return err
				}
				f.Namespace = cmp.Or(f.Namespace, naming.DefaultNamespace)
			}
			if group, name, grouped := strings.Cut(f.Service, "@@"); grouped {
				f.Group, f.Service = group, name
			}
			r.cmd = cmd
			f.Since, f.Until, f.Fold = since.Time, until.Time, !r.JSON && f.Kinds == ""
			position, err := r.printLatest(ctx, int(limit))
			if err != nil || !follow {
				return err
			}
			return r.follow(ctx, position)
		},
	}
	r.AddFlag(c)
	r.Resolver.AddFlag(c)
	flags := c.Flags()
	flags.Var(&since, "since", "show events from this time on")
	flags.Var(&until, "until", "show events before this time")
	flags.StringVarP(&r.Namespace, "namespace", "n", "", "`namespace`, by ID or name (default: all)")
	flags.StringVarP(&f.Group, "group", "g", "", "group `name` (default: all)")
	flags.StringVar(&f.Service, "service", "", "service `name`")
	flags.StringVar(&f.DataID, "config", "", "config `dataId`; with --service, show the events of both the config and the service")
	flags.StringVar(&f.IP, "ip", "", "`address` of an instance, a caller, a subscriber or a node")
	flags.StringVar(&f.User, "by", "", "`user` who made the change")
	flags.StringVar(&f.Kinds, "kind", "", "comma-separated `kinds`, such as instance, config.published or node")
	flags.UintVar(&limit, "limit", events.DefaultLimit, "show the latest `n` events; 0 shows all")
	flags.BoolVarP(&follow, "follow", "f", false, "keep printing new events")
	flags.BoolVar(&r.JSON, "json", false, "print each event as a line of JSON")
	c.MarkFlagsMutuallyExclusive("follow", "until")
	return c
}

// printLatest prints the latest events, and returns the position from which to follow.
func (r *timelineReader) printLatest(ctx context.Context, limit int) (position string, err error) {
	var all []events.Event
	var page events.Page
	missing := map[string]bool{}
	for {
		size := events.MaxLimit
		if limit > 0 {
			size = min(size, limit-len(all))
		}
		if page, err = r.Client().LatestEvents(ctx, r.filter, page.Next, size); err != nil {
			return "", err
		}
		all, position = append(all, page.Events...), cmp.Or(position, page.Follow)
		for _, node := range page.Missing {
			missing[node] = true
		}
		if page.Next == "" || limit > 0 && len(all) >= limit {
			break
		}
	}
	slices.Reverse(all)
	if err := r.printEvents(all); err != nil {
		return "", err
	}
	if page.Next != "" {
		r.warn(fmt.Sprintf("these are the latest %d events; for earlier ones, use --until or --limit", len(all)))
	} else if len(all) == 0 {
		r.warn("no events match")
	}
	r.warn(missingWarning(slices.Sorted(maps.Keys(missing))))
	return position, nil
}

// follow prints new events until it is interrupted. It outlasts a restart of the server.
func (r *timelineReader) follow(ctx context.Context, position string) error {
	for {
		page, err := r.Client().EventsAfter(ctx, r.filter, position, events.MaxLimit)
		_, unreachable := errors.AsType[*api.TransportError](err)
		status, _ := errors.AsType[*api.StatusError](err)
		switch {
		case ctx.Err() != nil:
			return nil
		case unreachable, status != nil && status.Status >= http.StatusBadGateway:
			r.warn(fmt.Sprintf("%s does not respond; retrying", r.Client().Name()))
			if strings.Contains(r.Server, ",") {
				r.Reconnect() // try the others: a position is valid on every node
			}
		case err != nil:
			return err
		default:
			if err := r.printEvents(page.Events); err != nil {
				return err
			}
			position = page.Follow
			r.warn(missingWarning(page.Missing))
		}
		if page.More {
			continue
		}
		select {
		case <-time.After(followEvery):
		case <-ctx.Done():
			return nil
		}
	}
}

func (r *timelineReader) printEvents(list []events.Event) (err error) {
	w := r.cmd.OutOrStdout()
	for _, e := range list {
		if r.JSON {
			err = cli.EncodeJSON(w, e)
		} else {
			_, err = fmt.Fprintf(w, "%s  %s\n", e.Time.Local().Format(time.DateTime), cli.Sanitize(sentence.Of(e.ForDisplay())))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// warn prints a warning, unless it repeats the last one.
func (r *timelineReader) warn(text string) {
	if text != "" && text != r.warning {
		fmt.Fprintf(r.cmd.ErrOrStderr(), "nactor: %s\n", cli.Sanitize(text))
	}
	r.warning = text
}

func missingWarning(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	return "events may be missing, because these nodes did not answer: " + strings.Join(nodes, ", ")
}

// timeFlag is a time as people type it. It implements pflag.Value.
type timeFlag struct{ time.Time }

func (*timeFlag) Type() string { return "time" }

func (t *timeFlag) String() string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

func (t *timeFlag) Set(text string) (err error) {
	t.Time, err = parseTime(text, time.Now())
	return err
}

func parseTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if age, err := time.ParseDuration(text); err == nil {
		return now.Add(-age.Abs()), nil
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return now.AddDate(0, 0, -int(days)), nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), now.Location()); err == nil {
			return t, nil
		}
	}
	for _, layout := range []string{time.TimeOnly, "15:04"} {
		t, err := time.ParseInLocation(time.DateOnly+" "+layout, now.Format(time.DateOnly)+" "+text, now.Location())
		if err != nil {
			continue
		}
		if t.After(now) {
			t = t.AddDate(0, 0, -1)
		}
		return t, nil
	}
	return time.Time{}, errors.New(`use an age such as 2h or 3d, a time such as 03:12, or a date such as "2030-01-31 03:12"`)
}
