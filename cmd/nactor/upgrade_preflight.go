package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
)

func upgradePreflightCommand() *cobra.Command {
	var server string
	var asJSON bool
	var identity identityFlag
	c := &cobra.Command{
		Use:   "preflight",
		Short: "Tell whether a cluster of Java Nacos 1.x can be replaced node by node",
		Long: "Looks at a running cluster of Java Nacos nodes and changes nothing. It tells whether Nactor can take\n" +
			"their place one by one, what will not come along, and what to do about it.\n\n" +
			"The exit code is 0 if no check says stop, else 1.",
		Example: "  nactor upgrade preflight --server 10.0.0.1:8848",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := identity.client()
			if err != nil {
				return err
			}
			client.Token = tokenFor(newClient(server).Name())
			members, err := handover.Survey(cmd.Context(), client, server)
			if err != nil {
				return fmt.Errorf("no Java node tells its cluster: %w", err)
			}
			findings := handover.Preflight(cmd.Context(), client, members)
			if asJSON {
				body, err := json.Marshal(findings)
				if err == nil {
					err = printJSON(cmd.OutOrStdout(), body)
				}
				return cmp.Or(err, stopped(findings))
			}
			return cmp.Or(printFindings(cmd.OutOrStdout(), findings), stopped(findings))
		},
	}
	f := c.Flags()
	f.StringVar(&server, "server", usualServer, "`host:port` of any Java node")
	f.BoolVar(&asJSON, "json", false, "print the findings as JSON")
	identity.flag(c)
	return c
}

// identityFlag is how Java nodes know each other where clients have to sign in.
type identityFlag struct{ text string }

func (i *identityFlag) flag(c *cobra.Command) {
	c.Flags().StringVar(&i.text, "identity", "", "`key=value` by which the Java nodes know each other: their nacos.core.auth.server.identity.key and .value")
}

func (i *identityFlag) client() (*distro.Client, error) {
	if i.text == "" {
		return &distro.Client{}, nil
	}
	key, value, ok := strings.Cut(i.text, "=")
	if !ok || key == "" {
		return nil, &coded{exitUsage, errors.New("--identity is not key=value")}
	}
	return &distro.Client{IdentityKey: key, IdentityValue: value}, nil
}

// stopped is an error when a finding forbids to replace a node.
func stopped(findings []handover.Finding) error {
	for _, f := range findings {
		if f.Level == handover.Stop {
			return errSilent
		}
	}
	return nil
}

func printFindings(w io.Writer, findings []handover.Finding) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, f := range findings {
		fmt.Fprintf(tw, "%s\t%s\t%s\n", f.Level, f.Check, plain(f.Found))
		if f.ToDo != "" {
			fmt.Fprintf(tw, "\t\t→ %s\n", plain(f.ToDo))
		}
	}
	return tw.Flush()
}
