package service

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/exit"
	"nactor/internal/adminapi"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
)

// reset removes the overrides at an address.
type reset struct {
	hostCommand
	service string // group@@name, or "" for all
}

func resetCommand() *cobra.Command {
	r := &reset{}
	c := r.command(r, "as registered", &cobra.Command{
		Use:   "reset [SERVICE] ADDRESS",
		Short: "Remove overrides, and hand instances back to their applications",
		Long: `Removes the online state, weight and metadata that operators have set at an IP address
or ip:port, in one service or in all services. Clients then get the values that the
application has registered, which nactor service show lists. On a terminal, the command
asks for confirmation first.

With a SERVICE, --namespace defaults to public, and --group to DEFAULT_GROUP.

` + hostJSON + `

Exits with 6 if some overrides were not removed, and with 7 if the address has no instance.
Without --force, exits with 8 if a service would lose its last available (online, healthy,
weight above 0) instance.`,
		Example: `  nactor instance reset orders 10.0.0.5:8080 -g SHOP
  nactor instance reset 10.0.0.5 --dry-run`,
		Args: cobra.RangeArgs(1, 2),
	})
	run := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 {
			r.selectService(args[0])
		}
		return run(cmd, args)
	}
	c.Flags().StringVarP(&r.Group, "group", "g", "", "only this `group`")
	c.Flags().BoolVar(&r.force, "force", false, "reset even if a service loses its last available instances")
	return c
}

func (r *reset) selectService(name string) {
	if group, rest, ok := strings.Cut(name, "@@"); ok {
		r.Group = group
		name = rest
	}
	r.Group = r.GroupOrDefault()
	r.Namespace = cmp.Or(r.Namespace, naming.DefaultNamespace)
	r.service = r.Group + "@@" + name
}

func (r *reset) targets(_ context.Context, host admin.Host) ([]adminapi.HostInstance, error) {
	all := slices.DeleteFunc(slices.Concat(host.Instances, host.Absent), func(in adminapi.HostInstance) bool {
		return r.Group != "" && in.Group != r.Group || r.service != "" && in.Grouped() != r.service
	})
	switch {
	case len(all) > 0:
		return all, nil
	case r.service != "":
		return nil, exit.NotFoundf("service %s in namespace %s has no instance at %s, or you may not read it: see nactor service show", r.service, r.Namespace, r.address)
	}
	return nil, r.errNoInstance()
}

func (*reset) plan(in adminapi.HostInstance) hostPlan {
	if !in.Overridden {
		return hostPlan{text: "none: no override"}
	}
	p := hostPlan{text: "remove the override", needed: true, enables: !in.Absent && !in.RegisteredOffline, takesLast: in.Last && in.NeedsOverride}
	if in.NeedsOverride {
		p.text += ", which ends its traffic"
	} else if in.Drained {
		p.text += ", which ends its drain"
	}
	return p
}

func (*reset) notes(host admin.Host) []string {
	if host.In1XMode {
		return []string{"The cluster is in 1.x mode: an edit changes the registration itself, until the instance registers again."}
	}
	return nil
}

func (r *reset) apply(ctx context.Context, in adminapi.HostInstance) error {
	return r.Client().ResetOverride(ctx, in, false)
}

func (*reset) finish(context.Context, io.Writer, []hostStep) error { return nil }
