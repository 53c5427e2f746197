package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
)

// localNode is the Nacos home and the address that this command switches between Java and Nactor.
type localNode struct {
	machine.Machine
	members []javanodes.Member
	clients map[clientKey]*client
}

func newLocalNode(o machine.Options) localNode {
	return localNode{Machine: machine.Machine{Options: o}}
}

// prepare loads the home's settings and finds its Java process.
func (n *localNode) prepare(ctx context.Context) error {
	if err := n.Locate(); err != nil {
		return err
	}
	n.ThawJava()
	settingsErr := n.ResolveSettings()
	if err := cmp.Or(n.checkVersion(ctx), settingsErr); err != nil {
		return err
	}
	if err := n.LoadSettings(); err != nil {
		return err
	}
	return n.CheckSettings()
}

// commandLine returns a nactor upgrade command for this home, for the operator to paste. Each flag
// is followed by its value, and is left out if that is empty.
func (n *localNode) commandLine(verb string, flags ...string) string {
	binary, err := os.Executable()
	if err != nil {
		binary = "nactor"
	}
	args := []string{binary, "upgrade", verb, "--home", n.Home}
	if n.Storage != "" {
		args = append(args, "-p", n.Storage)
	}
	for flag := range slices.Chunk(flags, 2) {
		if flag[1] != "" {
			args = append(args, flag...)
		}
	}
	for i, arg := range args {
		if strings.ContainsAny(arg, " \t'\"\\$&;|()<>*?`") {
			args[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
	}
	return strings.Join(args, " ")
}

// survey gets the members from the first node that responds, trying the local node first.
func (n *localNode) survey(ctx context.Context) error {
	var errs []error
	candidates := []string{n.Address()}
	for _, peer := range n.Config.Peers {
		if peer.String() != n.Self {
			candidates = append(candidates, peer.String())
		}
	}
	if javahome.InRollback(n.Home) {
		candidates = candidates[1:] // during a rollback the Java node may list only itself
	}
	for _, address := range candidates {
		members, err := javanodes.Survey(ctx, n.Client, address)
		if err == nil {
			n.members = members
			n.useListedSource(ctx)
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// warn prints an error that does not end the step, if there is one.
func (n *localNode) warn(err error) {
	if err != nil {
		fmt.Fprintf(n.Out, "(%v) ", err)
	}
}

// java returns a client for the local Java node.
func (n *localNode) java() *distro.Node { return n.Client.Node(n.Self) }

func (n *localNode) javaCluster() *javanodes.Cluster {
	return &javanodes.Cluster{Client: n.Client, Nodes: javanodes.JavaNodes(n.members)}
}
