package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/internal/migrate/bridge"
	api "nactor/internal/nacosclient"
)

const (
	bridgePath = "/v1/core/ops/bridge"
	// previewTime is longer than a server takes at most to read what a large one lists.
	previewTime = 6 * time.Minute
)

func bridgeCommand() *cobra.Command {
	c := &cobra.Command{Use: "bridge", Short: "Show the same as another Nacos while applications move here", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() }}
	c.AddCommand(bridgeStartCommand(), bridgeStatusCommand(), bridgeMissingCommand(), bridgeStopCommand())
	return c
}

func bridgeStartCommand() *cobra.Command {
	var server target
	var is bridge.Settings
	var preview bool
	c := &cobra.Command{
		Use:   "start --to http://old-nacos:8848",
		Short: "Begin to show the same as another Nacos",
		Long: "From then on, this server and the other one list the same instances: applications find each other whichever of the two they use,\n" +
			"and move when they like, also back. Run it again to change what is chosen.\n\n" +
			"Where the other server requires sign-in, name a user with --user. The password is asked for, or taken from NACTOR_BRIDGE_PASSWORD. This\n" +
			"server keeps it, as it signs in again and again.",
		Example: "  nactor bridge start --to http://old-nacos:8848\n" +
			"  nactor bridge start --to http://old-nacos:8848 --namespaces public,dev --services 'order-*'",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if is.To == "" {
				return &coded{exitUsage, errors.New("--to is missing: the address of the other server, such as http://old-nacos:8848")}
			}
			if is.User != "" {
				password, err := readPassword(cmd, "NACTOR_BRIDGE_PASSWORD", "Password of "+plain(is.User)+" at the other server: ")
				if err != nil {
					return err
				}
				is.Password = password
			}
			text, err := json.Marshal(is)
			if err != nil {
				return err
			}
			c := newClientWith(server.address(), api.Options{Timeout: previewTime})
			if preview {
				body, err := c.PutJSON(cmd.Context(), bridgePath+"?preview=true", text)
				if err != nil {
					return c.explain(err)
				}
				return printPreview(cmd.OutOrStdout(), body)
			}
			if _, err := c.PutJSON(cmd.Context(), bridgePath, text); err != nil {
				return c.explain(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "The bridge begins. See how it is with nactor bridge status")
			return nil
		},
	}
	server.flag(c)
	f := c.Flags()
	f.StringVar(&is.To, "to", "", "`address` of the other server; several with commas between are a cluster")
	f.BoolVar(&preview, "preview", false, "change nothing, and say what would be listed and copied where")
	f.StringVar(&is.User, "user", "", "`name` of a user who signs in there")
	f.BoolVar(&is.GRPCTLS, "grpc-tls", false, "the gRPC port of the other server wants TLS")
	f.StringSliceVar(&is.Namespaces, "namespaces", nil, "only these `namespaces`, with commas between; a * stands for any characters")
	f.StringSliceVar(&is.Groups, "groups", nil, "only these `groups`")
	f.StringSliceVar(&is.Services, "services", nil, "only `services` of these names")
	return c
}

func printPreview(w io.Writer, body []byte) error {
	var a struct{ Data bridge.Preview }
	if err := json.Unmarshal(body, &a); err != nil {
		return fmt.Errorf("the answer is not a preview: %w", err)
	}
	p := a.Data
	for _, part := range []struct {
		what string
		bridge.Previewed
	}{
		{"services whose instances would be listed here, too", p.ServicesHere}, {"services whose instances would be listed on the other server, too", p.ServicesThere},
		{"configurations that would be copied here", p.ConfigurationsHere}, {"configurations whose text here would be replaced", p.ConfigurationsReplaced},
		{"configurations that would be copied to the other server", p.ConfigurationsThere},
	} {
		fmt.Fprintf(w, "%d %s\n", part.Count, part.what)
		for _, name := range part.Names {
			fmt.Fprintf(w, "  %s\n", plain(name))
		}
	}
	fmt.Fprintln(w, "Nothing was changed.")
	return nil
}

func bridgeStatusCommand() *cobra.Command {
	var server target
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show whether both servers show the same, and who has not moved yet",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			body, err := bridgeStatus(cmd.Context(), &server)
			if err != nil {
				return err
			}
			if asJSON {
				return printJSON(cmd.OutOrStdout(), body)
			}
			return printBridge(cmd.OutOrStdout(), body)
		},
	}
	server.flag(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print the answer as JSON")
	return c
}

type bridgeAnswer struct{ Data bridge.Status }

// bridgeStatus asks the node that leads the bridge.
func bridgeStatus(ctx context.Context, server *target) ([]byte, error) {
	body, err := server.get(ctx, bridgePath, nil)
	if err != nil {
		return nil, err
	}
	var a bridgeAnswer
	if err := json.Unmarshal(body, &a); err == nil && a.Data.Leader != "" {
		if told, err := newClient(a.Data.Leader).get(ctx, bridgePath, nil); err == nil {
			return told, nil
		}
	}
	return body, nil
}

func printBridge(w io.Writer, body []byte) error {
	var a bridgeAnswer
	if err := json.Unmarshal(body, &a); err != nil {
		return fmt.Errorf("the answer is not the state of a bridge: %w", err)
	}
	s := a.Data
	if !s.On {
		fmt.Fprintln(w, "There is no bridge. Begin one with nactor bridge start --to http://old-nacos:8848")
		return nil
	}
	fmt.Fprintf(w, "Bridge to %s, Nacos %s\n", plain(s.To), cmp.Or(plain(s.Version), "(not reached yet)"))
	for _, only := range []struct {
		what  string
		names []string
	}{{"namespaces", s.Namespaces}, {"groups", s.Groups}, {"services", s.Services}} {
		if len(only.names) > 0 {
			fmt.Fprintf(w, "Only %s %s\n", only.what, plain(strings.Join(only.names, ", ")))
		}
	}
	if s.Problem != "" {
		fmt.Fprintf(w, "Not all is the same at the moment: %s\n", plain(s.Problem))
	}
	if s.Missing > 0 {
		fmt.Fprintf(w, "%d configurations have vanished from the other server at once. They stay here until you say what that means: nactor bridge missing --help\n", s.Missing)
	}
	fmt.Fprintf(w, "%d configurations\n", s.Configurations)
	for _, conflict := range s.Conflicts {
		fmt.Fprintf(w, "  changed on both sides: %s\n", plain(conflict))
	}
	fmt.Fprintf(w, "%d instances are registered here, %d only on the other server\n", s.Here, s.There)
	for _, key := range s.Remain {
		fmt.Fprintf(w, "  %s\n", plain(key))
	}
	if s.Leader != "" {
		fmt.Fprintf(w, "The node at %[1]s leads the bridge, and knows more: nactor bridge status --server %[1]s\n", plain(s.Leader))
		return nil
	}
	if s.There == 0 && s.Here > 0 && s.Problem == "" {
		fmt.Fprintln(w, "All applications have moved. End the bridge with nactor bridge stop, then stop the other server.")
	}
	return nil
}

func bridgeMissingCommand() *cobra.Command {
	var server target
	c := &cobra.Command{
		Use:   "missing " + bridge.MissingRemoved + "|" + bridge.MissingLost,
		Short: "Say what has become of configurations that the other server lacks",
		Long: "When many configurations vanish from the other server at once, they stay here until you say what that means:\n\n" +
			"  removed  somebody has removed them there: they go here too\n" +
			"  lost     they are to be there again: they are copied back",
		Args:      cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs),
		ValidArgs: []string{bridge.MissingRemoved, bridge.MissingLost},
		RunE: func(cmd *cobra.Command, args []string) error {
			text, err := json.Marshal(map[string]string{"missing": args[0]})
			if err != nil {
				return err
			}
			c := newClientWith(server.address(), api.Options{})
			_, err = c.PutJSON(cmd.Context(), bridgePath, text)
			return c.explain(err)
		},
	}
	server.flag(c)
	return c
}

func bridgeStopCommand() *cobra.Command {
	var server target
	c := &cobra.Command{
		Use:   "stop",
		Short: "End the bridge: each server lists again what is registered there",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c := newClientWith(server.address(), api.Options{})
			if _, err := c.Send(cmd.Context(), http.MethodDelete, bridgePath, nil); err != nil {
				return c.explain(err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), "The bridge has ended.")
			return nil
		},
	}
	server.flag(c)
	return c
}
