package rolling

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/naming/switchover"
	"nactor/internal/progress"
	"nactor/internal/sys/wake"
)

// verifyTimeout is how long the nodes may go on differing in the same services. Java nodes exchange
// checksums every 5 s.
const verifyTimeout = 20 * time.Second

// checkJavaHasAll returns an error if the local Nactor node must keep running, because the cluster has
// Java nodes that do not lead or lack some of its instances. With --force it only warns.
func (n *localNode) checkJavaHasAll(ctx context.Context) error {
	err := n.compareWithJava(ctx)
	switch {
	case err == nil || ctx.Err() != nil:
		return err
	case n.Force:
		fmt.Fprintf(n.Out, "\nWarning: the Java nodes may lack data of this node: %v\n", err)
		return nil
	}
	return fmt.Errorf("the Java nodes may lack data of this node, so it keeps running: %w\nTo stop it regardless, add --force", err)
}

func (n *localNode) compareWithJava(ctx context.Context) error {
	if err := n.survey(ctx); err != nil {
		return err
	}
	java := javanodes.JavaNodes(n.members)
	// A node that is not ready has nothing that a ready one lacks.
	reference := n.Self
	ready := slices.ContainsFunc(n.members, func(m javanodes.Member) bool { return m.Address == n.Self && m.Problem == "" })
	if others := n.otherNactorNodes(); !ready && len(others) > 0 {
		reference = others[0]
	}
	wait, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	var e switchover.Explanation
	err := wake.Retry(wait, time.Second, func() (err error) {
		e, err = n.upgradeStatus(wait, reference)
		return err
	})
	javaLeads := e.Lead != nil && e.Lead.By == "java"
	switch {
	case err != nil:
		return err
	case len(java) == 0 && !javaLeads:
		return nil
	case len(java) == 0:
		return fmt.Errorf("they lead, but none of them responds: restart them. "+
			"If they are permanently gone, confirm that with PUT /nacos%s?by=nactor at %s", leadPath, reference)
	case !javaLeads:
		return fmt.Errorf("%s does not lead yet: wait until nactor upgrade status shows \"lead java\", "+
			"or run nactor upgrade return on its machine", strings.Join(java, ", "))
	}
	wait, cancel = progress.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	if _, err := javanodes.AwaitEqual(wait, n.Client, reference, java, nil); err != nil {
		return fmt.Errorf("%w. Run nactor upgrade return on the machine of that Java node, "+
			"and register again or delete what it still lacks", err)
	}
	return nil
}
