//go:build !windows

package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nactor/cluster/guard"
	"nactor/cmd/nactor/node"
	"nactor/internal/auth"
	"nactor/internal/backup"
	"nactor/internal/migrate/replace"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
	"nactor/persistence/quorum"
	"nactor/persistence/voters"
)

func upgradeReplaceCommand() *cobra.Command {
	var o replace.Options
	var identity identityFlag
	var restart string
	var skipCopy bool
	c := &cobra.Command{
		Use:   "replace",
		Short: "Take the place of the Java node that runs in a home",
		Long: "Replaces the Java node of Nacos 1.4 that runs in a home on this machine by Nactor, at the same address.\n" +
			"Clients cannot reach this node for about a second. All instances stay listed. Run it as the user of the\n" +
			"Java node, on one machine after the other.\n\n" +
			"It can be interrupted. Run it again to go on, or nactor upgrade return to go back.",
		Example: "  nactor upgrade replace --home /opt/nacos",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runProcedure(cmd, &identity, o, func(ctx context.Context, o replace.Options) error {
				return replace.Replace(ctx, o, restart, skipCopy)
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.Home, "home", "", "`directory` of the Java node (default: the directory above target/nactor)")
	f.StringVarP(&o.Storage, "storage", "p", "", "embedded: keep persistent data in the home (default: as the Java node was started)")
	f.StringVar(&restart, "restart", "", "`command` that stops the Java node and starts what is in the home then, for a node that systemd looks after")
	f.BoolVar(&skipCopy, "skip-copy", false, "go on although the last Java node does not tell its configurations and users")
	identity.flag(c)
	return c
}

func upgradeReturnCommand() *cobra.Command {
	var o replace.Options
	var identity identityFlag
	var stop string
	c := &cobra.Command{
		Use:   "return",
		Short: "Give the place of a node back to Java",
		Long: "Starts the Java node of a home again, in place of the Nactor that has replaced it. It gets everything,\n" +
			"ephemeral and persistent, and the configurations and users if it keeps those in itself. From the first\n" +
			"Java node on, the Java nodes lead again and clients of 2.x are refused. This works until double write is\n" +
			"closed. Return one node after the other.\n\n" +
			"After an interrupted nactor upgrade replace it leaves the home as it was before.\n\n" +
			"It can be interrupted. Run it again to go on.",
		Example: "  nactor upgrade return --home /opt/nacos",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runProcedure(cmd, &identity, o, func(ctx context.Context, o replace.Options) error {
				return replace.Rollback(ctx, o, stop)
			})
		},
	}
	f := c.Flags()
	f.StringVar(&o.Home, "home", "", "`directory` of the node (default: the directory above target/nactor)")
	f.StringVarP(&o.Storage, "storage", "p", "", "embedded: the Java node keeps configurations in itself (default: as before it was replaced)")
	f.StringVar(&stop, "stop", "", "`command` that stops Nactor, where systemd looks after it")
	identity.flag(c)
	return c
}

// runProcedure completes the options of a procedure of package replace and runs it.
func runProcedure(cmd *cobra.Command, identity *identityFlag, o replace.Options, run func(context.Context, replace.Options) error) (err error) {
	if o.Java, err = identity.client(); err != nil {
		return err
	}
	o.Out, o.Env = cmd.OutOrStdout(), replaceEnv
	// The reader of the output may go, as head does. The procedure must not end halfway.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := interruptible(cmd.Context())
	defer stop()
	err = run(ctx, o)
	if _, ok := errors.AsType[*replace.UsageError](err); ok {
		return &coded{exitUsage, err}
	}
	return err
}

var replaceEnv = &replace.Env{
	CheckSettings: func(cfg *settings.Config) error { return cmp.Or(incomplete(cfg), node.CheckKey(cfg)) },
	CanJoin:       node.Check,
	OperatorKey:   operatorKey,

	ServedBy:  servedBy,
	AddressOf: addressOf,
	Ready: func(ctx context.Context, dir string) error {
		return waitReady(ctx, func() (string, error) { return addressOf(dir) }, 0)
	},
	SettingsChanged: changedSinceStart,

	IsMember:     quorum.IsMember,
	ArchiveData:  quorum.ReplaceNode,
	RemoveMember: removeMember,

	SavedToken: tokenFor,
	Explain:    func(c *api.Client, err error) error { return (&client{c, c.Name()}).explain(err) },
	CopyUsers: func(ctx context.Context, from *api.Client, to string, token func() string) error {
		m := mover{all: backup.Kinds, server: target{to}, rules: api.Rules{Overwrite: true}, token: token}
		return m.bring(ctx, []backup.Kind{backup.Users, backup.Permissions}, from.Contents, &report{out: io.Discard, rules: m.rules})
	},
	PrintFindings: printFindings,
}

func operatorKey(cfg *settings.Config) (auth.Secret, error) {
	key, err := guard.ParseKey(cfg.ClusterKey)
	if err != nil || key.IsZero() {
		return nil, err
	}
	return key.TokenKey(), nil
}

func removeMember(ctx context.Context, via *api.Client, member string) (retry bool, err error) {
	_, err = via.Post(ctx, leavePath, []string{member})
	rejected, ok := errors.AsType[*api.Refusal](err)
	if ok && strings.Contains(rejected.Reason, voters.NoMember) {
		return false, nil
	}
	return ok && strings.Contains(rejected.Reason, voters.StopFirst), err
}

// succeedJava waits for the ports of a Java node that runs in the same home.
func succeedJava(ctx context.Context, cfg *settings.Config, say func(text string)) error {
	return replace.AwaitPorts(ctx, cfg, node.CheckKey, say)
}
