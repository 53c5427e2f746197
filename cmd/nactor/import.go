package main

import (
	"errors"
	"os"

	"github.com/spf13/cobra"

	"nactor/internal/backup"
	api "nactor/internal/nacosclient"
)

func importCommand() *cobra.Command {
	var from string
	m := mover{all: backup.Kinds}
	c := &cobra.Command{
		Use:   "import --from http://old-nacos:8848",
		Short: "Take over what another Nacos keeps",
		Long: "Brings namespaces, users, permissions, switches, configurations and persistent services of a running\n" +
			"Nacos, from 1.4 to 3, or Nactor to this one. The other server is only read. What is here already stays as\n" +
			"it is, unless --overwrite is given; nothing is ever removed. Run it again to continue after an interruption,\n" +
			"or to fetch what is new.\n\n" +
			"Where a server requires sign-in, sign in first with nactor login --server, to each of the two. Scripts may\n" +
			"set NACTOR_TOKEN for this server and NACTOR_FROM_TOKEN for the other one.",
		Example: "  nactor import --from http://old-nacos:8848 --dry-run\n" +
			"  nactor import --from http://old-nacos:8848\n" +
			"  nactor import --from http://old-nacos:8848 --server 10.0.0.1:8848 --only namespaces,configurations",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if from == "" {
				return &coded{exitUsage, errors.New("--from is missing: the address of the server to read, such as http://old-nacos:8848")}
			}
			old := newClientWith(from, api.Options{Patience: patience, Token: func() string { return sourceToken(from) }})
			defer old.Close()
			return old.explain(m.move(cmd, old.Contents))
		},
	}
	m.flags(c)
	c.Flags().StringVar(&from, "from", "", "`address` of the server to read")
	return c
}

// sourceToken returns the token for the server that is read. It never gets the one of the other.
func sourceToken(server string) string {
	if token := os.Getenv("NACTOR_FROM_TOKEN"); token != "" {
		return token
	}
	_, tokens, _ := readTokens()
	return tokens[sameServer(newClient(server).Name())]
}
