package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/naming/switchover"
)

// settleTime is for how long a node may be busy with what was done before.
const settleTime = 5 * time.Second

// look finds out who is at the other addresses, and whether there is a way back.
func (r *rollback) look(ctx context.Context) (string, error) {
	ours, _, err := r.env.ServedBy(r.cfg.DataDir())
	if err != nil {
		return "", err
	}
	r.begun = javahome.IsReturning(r.home) || ours == 0 && !r.env.IsMember(r.cfg.DataDir())
	wait, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	if err := poll(wait, time.Second, func() error { return r.lookOnce(ctx) }); err != nil {
		return "", err
	}
	if len(r.others) > 0 {
		err = r.lookAtJava(ctx)
	} else {
		err = r.lookAtOurs(ctx)
	}
	return fmt.Sprintf("%d Java nodes, %d of Nactor", len(r.others), len(r.ours)), err
}

// lookOnce is an error unless this place can be Java's now. One that is no longer Nactor's may go on although others are
// not well: they may wait for this one.
func (r *rollback) lookOnce(ctx context.Context) error {
	if err := r.survey(ctx); err != nil {
		return err
	}
	r.members = slices.DeleteFunc(r.members, func(m handover.Member) bool { return m.Address == r.self })
	r.others, r.ours, r.away = nil, nil, nil
	java := &handover.Cluster{Client: r.client, Nodes: append(handover.Java(r.members), r.self)}
	halfway, busy, led := "", error(nil), true
	for _, m := range r.members {
		switch {
		case m.Problem != "":
			r.away = append(r.away, m.Address)
		case m.Ours:
			r.ours = append(r.ours, m.Address)
		default:
			busy = cmp.Or(busy, r.busy(ctx, m.Address))
			err := java.Complete(ctx, m.Address)
			if errors.Is(err, handover.ErrNoLeader) {
				led = false
			}
			if err == nil || !led && r.begun { // the one that is missing may be this one
				r.others = append(r.others, m.Address)
			} else {
				halfway = fmt.Sprintf("the Java node %s is not complete (%v): run nactor upgrade return on its machine first, or nactor upgrade replace to have Nactor there", m.Address, err)
			}
		}
	}
	switch {
	case halfway != "" && (!r.begun || len(r.others) == 0) && (led || len(r.away) == 0):
		return errors.New(halfway)
	case len(r.away) > 0 && !r.begun:
		return fmt.Errorf("%s does not answer, or is not ready: start it again, or run nactor upgrade return on its machine if Java was about to come back there. "+
			"If it is gone for good, run nactor members remove, and remove it from conf/cluster.conf on all nodes", strings.Join(r.away, ", "))
	case busy != nil && !r.begun:
		return busy
	case len(r.others)+len(r.ours) == 0:
		return errors.New("no other node answers, and the Java node would get its data from them. If Java has run here last, start it by bin/startup.sh: it has its data")
	}
	return nil
}

// busy is an error while another command has paused a Java node.
func (r *rollback) busy(ctx context.Context, address string) error {
	switches, err := r.client.Node(address).Switches(ctx)
	if err == nil && distro.Paused(switches) {
		err = errors.New("another nactor upgrade command is busy with the Java nodes: wait for it. If it was killed, run it again")
	}
	return err
}

// lookAtJava prepares to take part among other Java nodes.
func (r *rollback) lookAtJava(ctx context.Context) error {
	if r.running != nil {
		r.answers = r.allNodes().Complete(ctx, r.self) == nil // since an earlier run
		if !r.answers && javahome.Alone(r.home) {
			if err := r.endJava(ctx); err != nil { // it has raft groups of its own
				return err
			}
		}
	}
	return r.checkSignIn(ctx, r.others[0])
}

// lookAtOurs prepares to be the first Java node.
func (r *rollback) lookAtOurs(ctx context.Context) error {
	ours := r.askOurs(r.ours[0])
	for _, err := range ours.Contents(ctx, backup.Users) {
		if err != nil { // better now than when nobody serves here
			return ours.explain(err)
		}
	}
	e, err := r.upgradeAt(ctx, r.ours[0])
	if err != nil {
		return err
	}
	if e.Phase == switchover.Closed {
		return errors.New("double write is closed: the services are no longer kept as 1.x needs them, so there is no way back")
	}
	if r.running != nil && !javahome.Alone(r.home) {
		if err := r.endJava(ctx); err != nil { // it waits for Java nodes that have gone
			return err
		}
	}
	javaLeads := e.Lead != nil && e.Lead.By == "java"
	r.leads = r.running != nil && javaLeads
	if !javaLeads || r.leads {
		return nil
	}
	// The Java nodes that have led are gone, and this one begins anew: it gets what ours have.
	for _, address := range r.away {
		if !refuses(address) {
			return fmt.Errorf("%s does not answer, and may still serve clients: start it again. If it is gone for good, say so by PUT /nacos%s?by=nactor at %s, and run this command again",
				address, leadPath, r.ours[0])
		}
	}
	return ours.setLead(ctx, "nactor")
}

// refuses reports whether certainly nobody is at an address.
func refuses(address string) bool {
	conn, err := net.DialTimeout("tcp", address, 3*time.Second)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
