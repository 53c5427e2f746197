package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// CheckStop returns an error if the Nactor node of a home must keep running, because the Java nodes of
// its cluster need it.
func CheckStop(ctx context.Context, o machine.Options) error {
	o.Storage = string(settings.Embedded) // it does not matter here, and needs no settings
	n := newLocalNode(o)
	if n.Force {
		return nil
	}
	if found, err := n.seesJava(ctx); err != nil {
		return fmt.Errorf("this node keeps running, because the Java nodes may need it: %v\nTo stop it regardless, add --force", err)
	} else if !found {
		return nil
	}
	ctx = progress.Sample(ctx, 5*time.Second, func(s progress.Status) { fmt.Fprintln(n.Out, s) })
	if err := n.checkJavaHasAll(ctx); err != nil {
		return err
	}
	if err := n.checkJavaQuorum(ctx); err != nil {
		return fmt.Errorf("this node keeps running: %w\nTo stop it regardless, add --force", err)
	}
	return nil
}

// seesJava loads the home's settings, and reports whether its server counts a Java node as a member. If
// the server does not tell, it returns an error only if a Java node runs. A server that does not listen
// serves nobody, and may be stopped.
func (n *localNode) seesJava(ctx context.Context) (_ bool, err error) {
	n.Home, err = settings.FindHome(n.Home)
	if err != nil {
		return false, nil
	}
	address, err := n.Env.ServerAddress((&settings.Config{Home: n.Home}).DataDir())
	if err != nil {
		return false, nil
	}
	if err := n.LoadSettings(); err != nil {
		if n.findsJava(ctx) {
			return true, err
		}
		return false, nil
	}
	wait, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	e, err := n.upgradeStatus(wait, address)
	if err != nil { // the checks ask again, and report the error
		return !errors.Is(err, syscall.ECONNREFUSED) && n.findsJava(ctx), ctx.Err()
	}
	isJava := func(m switchover.MemberExplanation) bool { return m.Java }
	return !e.Closed() && (e.Lead != nil && e.Lead.By == "java" || slices.ContainsFunc(e.Members, isJava)), nil
}

// findsJava reports whether Java has run in the home, and runs at a listed address. It asks the raft
// ports, which needs neither settings nor a login.
func (n *localNode) findsJava(ctx context.Context) bool {
	if !distro.HasStore(n.Home) {
		return false
	}
	members := javahome.Members(n.Home)
	if n.Config != nil {
		for _, peer := range n.Config.Peers {
			members = append(members, peer.String())
		}
	}
	return distro.AnyJava(ctx, members)
}

// checkJavaQuorum returns an error if the raft groups of the Java nodes need this node's vote.
func (n *localNode) checkJavaQuorum(ctx context.Context) error {
	java := javanodes.JavaNodes(n.members)
	if len(java) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*settleTimeout) // enough for an election
	defer cancel()
	return n.javaCluster().CheckQuorumWithout(ctx, n.Self, slices.Concat(java, n.otherNactorNodes()))
}
