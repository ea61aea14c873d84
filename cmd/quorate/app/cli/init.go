package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func initCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "init",
		Short:   "Bootstrap a new cluster manually from a running replica",
		GroupID: cmdutil.GroupCluster,
		Long: `The replica at --addr becomes the first member, overriding any pending automatic
bootstrap. The other waiting replicas then join it. The command fails if the
replica sees a member of an existing cluster. It is not needed with
cluster.bootstrap_expect.

Warning: you get a second, independent cluster (split brain) if you run init on
a replica that cannot reach the existing cluster. Run it only once.`,
		Example: "  quorate init\n  quorate init --addr 10.0.0.11:7302",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, raw, err := api.InitCluster.Call(cmd.Context(), g.Client, endpoint.None{})
			if err != nil {
				return err // the replica's message names the operation
			}
			if g.Format == "json" {
				return g.PrintRaw(raw)
			}
			s, _, err := fetchStatus(cmd.Context(), g, 0)
			if err != nil {
				return err
			}
			others := ""
			if s.Replica.Addresses.Gossip != "" {
				others = "\nTo add replicas, configure them with cluster.join: [" + s.Replica.Addresses.Gossip + "]"
			}
			fmt.Fprintf(g.Stdout, "Cluster %s formed with %s as its only member.%s\n", textfmt.ShortID(s.Cluster.ID), s.Replica.Name, others)
			return nil
		},
	}
	g.AddReplicaFlags(c)
	return c
}
