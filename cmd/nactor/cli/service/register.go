package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// register has the flags of nactor instance register.
type register struct {
	serviceScope
	cluster  string
	weight   float64
	metadata []string
	check    healthCheck
	force    bool
}

func registerCommand() *cobra.Command {
	var r register
	c := &cobra.Command{
		Use:   "register SERVICE HOST:PORT",
		Short: "Register a persistent instance, such as a database",
		Long: `Registers a persistent instance, for a program that has no Nacos client. It stays
until you deregister it, and the server checks its health. Running the command again
replaces the instance's weight and metadata.

A health check applies to all persistent instances in a cluster of the service. Without
the --check flags, the cluster keeps its check, which by default is TCP.

Without --force, exits with 8 if the --check flags would change the health check of other
instances.`,
		Example: `  nactor instance register mysql 10.0.0.7:3306 --metadata role=primary
  nactor instance register search 10.0.0.8:9200 --weight 2 --check http --check-path /health`,
		Args: cobra.ExactArgs(2),
		RunE: r.run,
	}
	f := c.Flags()
	f.StringVar(&r.cluster, "cluster", naming.DefaultCluster, "`name` of the service's cluster")
	f.Float64Var(&r.weight, "weight", 1, "share of the traffic, a `number` from 0 to 10000")
	f.StringArrayVar(&r.metadata, "metadata", nil, "metadata as `key=value` (repeatable)")
	f.StringVar(&r.check.kind, "check", "", "`type` of the health check: tcp, http or none")
	f.StringVar(&r.check.path, "check-path", "", "`path` that must return 200; implies --check http (default: /)")
	f.Uint16Var(&r.check.port, "check-port", 0, "`port` to check (default: each instance's port)")
	f.BoolVar(&r.force, "force", false, "also change the health check of other instances")
	return r.Command(c)
}

func (r *register) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	key, keyErr := naming.NewKey(r.Namespace, r.Group, args[0])
	in, instanceErr := r.instance(args[1])
	if err := cmp.Or(keyErr, instanceErr, r.check.normalize()); err != nil {
		return exit.With(exit.Usage, err)
	}
	list, err := r.Client().Instances(ctx, key.Namespace, key.Grouped())
	if err != nil && !errors.Is(err, admin.ErrNoService) {
		return err
	}
	isThis := persistentAt(in.IP, in.Port)
	if i := slices.IndexFunc(list, isThis); i >= 0 {
		in.IP, in.Healthy = list[i].IP, list[i].Healthy // a script that runs again must not revive a dead instance
	}
	if err := r.checkOthers(ctx, key, slices.DeleteFunc(list, isThis)); err != nil {
		return err
	}
	if err := r.Client().Register(ctx, key, in); err != nil {
		return err
	}
	if err := r.setCheck(ctx, key, in); err != nil { // only a service that exists has clusters
		return fmt.Errorf("the instance is registered, but its health check is not set: %w", err)
	}
	list, _, err = r.Client().InstancesWithOverrides(ctx, key.Namespace, key.Grouped())
	if err != nil {
		return fmt.Errorf("the instance is registered, but cannot be read: %w", err)
	}
	list = slices.DeleteFunc(list, func(in admin.Instance) bool { return !isThis(in) })
	return r.Print(cmd, list, func(w io.Writer) {
		fmt.Fprintf(w, "%s is registered in %s\n", cli.Cell(ipaddr.JoinHostPort(in.IP, in.Port)), cli.Cell(key.Grouped()))
		if slices.ContainsFunc(list, func(in admin.Instance) bool { return in.Override != nil }) {
			fmt.Fprintln(w, "An operator's override takes precedence: see nactor service show, and nactor instance reset.")
		}
	})
}

// instance returns the instance that the flags describe.
func (r *register) instance(address string) (*naming.Instance, error) {
	host, port, err := parseHostPort(address)
	if err != nil {
		return nil, err
	}
	if naming.CheckWeight(r.weight) != nil {
		return nil, errors.New("--weight must be from 0 to 10000")
	}
	metadata := map[string]string{}
	for _, pair := range r.metadata {
		name, value, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--metadata %q is not key=value", pair)
		}
		metadata[name] = value
	}
	r.cluster = cmp.Or(r.cluster, naming.DefaultCluster)
	return &naming.Instance{
		IP: ipaddr.Canonical(host), Port: port, Cluster: r.cluster, Weight: r.weight,
		Enabled: true, Healthy: true, Metadata: naming.MetadataOf(metadata),
	}, nil
}

// checkOthers returns an error if the flags would change how other instances are checked.
func (r *register) checkOthers(ctx context.Context, key naming.Key, others []admin.Instance) error {
	sharesCheck := func(in admin.Instance) bool { return !in.Ephemeral && in.Cluster == r.cluster }
	if r.force || !slices.ContainsFunc(others, sharesCheck) {
		return nil
	}
	changed, err := r.changedCluster(ctx, key)
	if changed != nil {
		return exit.Conflictf("the other instances in cluster %s of service %s have another health check, so nothing was changed: "+
			"omit the --check flags, use another --cluster, or add --force to change the check for all", r.cluster, key.Grouped())
	}
	return err
}

func (r *register) setCheck(ctx context.Context, key naming.Key, in *naming.Instance) error {
	changed, err := r.changedCluster(ctx, key)
	if changed == nil {
		return err
	}
	if err := r.Client().SetServiceCluster(ctx, key, *changed); err != nil {
		return err
	}
	if r.check.kind != "NONE" || in.Healthy {
		return nil
	}
	in.Healthy = true // the old check has failed, and no check would ever undo that
	return r.Client().Register(ctx, key, in)
}

// changedCluster returns the cluster with the check of the flags, or nil if they change nothing.
func (r *register) changedCluster(ctx context.Context, key naming.Key) (*naming.ClusterMeta, error) {
	if r.check.kind == "" {
		return nil, nil
	}
	cluster, err := r.Client().ServiceCluster(ctx, key, r.cluster)
	if err != nil || !r.check.apply(&cluster) {
		return nil, err
	}
	return &cluster, nil
}

// healthCheck has the --check flags.
type healthCheck struct {
	kind, path string
	port       uint16
}

// normalize validates the flags, and sets the kind as the API spells it, if any flag is given.
func (h *healthCheck) normalize() error {
	h.kind = strings.ToUpper(h.kind)
	switch {
	case h.kind == "" && h.path != "":
		h.kind = "HTTP"
	case h.kind == "" && h.port != 0:
		return errors.New("--check-port needs --check tcp or --check http")
	case !slices.Contains([]string{"", "TCP", "HTTP", "NONE"}, h.kind):
		return errors.New("--check must be tcp, http or none")
	case h.kind != "HTTP" && h.path != "":
		return errors.New("--check-path needs --check http")
	}
	if h.path != "" && !strings.HasPrefix(h.path, "/") {
		return errors.New("--check-path must start with /")
	}
	return nil
}

// apply sets the check of a cluster, and reports whether that has changed it. An HTTP check keeps
// its headers and its expected status, which have no flags.
func (h *healthCheck) apply(c *naming.ClusterMeta) (changed bool) {
	before := *c
	if !strings.EqualFold(c.Checker.Type, h.kind) {
		c.Checker = naming.HealthChecker{Type: h.kind}
	}
	if h.kind == "HTTP" {
		c.Checker.Path, c.Checker.ExpectedResponseCode = cmp.Or(h.path, "/"), cmp.Or(c.Checker.ExpectedResponseCode, 200)
	}
	c.UseInstancePort, c.CheckPort = h.port == 0, cmp.Or(int(h.port), c.CheckPort)
	return c.Checker != before.Checker || c.UseInstancePort != before.UseInstancePort || c.CheckPort != before.CheckPort
}

var hostName = regexp.MustCompile(`^[\w.-]+$`)

func parseHostPort(address string) (host string, port int, err error) {
	host, port, err = ipaddr.SplitHostPort(address)
	_, isIP := ipaddr.Parse(host)
	_, lacksPort := ipaddr.Parse(address) // fd00::1:80 is an address too
	validHost := isIP || hostName.MatchString(host)
	if err != nil || port == 0 || lacksPort || !validHost {
		return "", 0, fmt.Errorf("%q is not an address such as 10.0.0.7:3306 or [fd00::7]:3306", address)
	}
	return host, port, nil
}

func persistentAt(host string, port int) func(admin.Instance) bool {
	return func(in admin.Instance) bool { return !in.Ephemeral && in.Port == port && ipaddr.Equal(in.IP, host) }
}
