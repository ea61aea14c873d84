package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/cmd/quorate/app/server"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

func recoverCommand(g *cmdutil.Globals) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:     "recover",
		Short:   "Recover from permanent quorum loss by forming a new cluster",
		GroupID: cmdutil.GroupCluster,
		Long: `Stop the surviving replica, run this command on its host, then start the
replica. It becomes the only member of a new cluster and keeps its state. The
others can join with empty data directories. The command fails if another member
responds.

Warning: changes that this replica has not received are permanently lost. If the
other replicas are only partitioned, you get two clusters (split brain).`,
		Example: "  quorate recover --config /etc/quorate/quorate.yaml\n  quorate recover --config /etc/quorate/quorate.yaml --yes",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runRecover(cmd.Context(), g, yes)
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	g.AddConfigFlags(c)
	g.AddOutputFlag(c)
	return c
}

func runRecover(ctx context.Context, g *cmdutil.Globals, yes bool) (err error) {
	if !yes && !g.CanPrompt() {
		return exit.Usagef("recover: --yes is required without a terminal, because changes that this replica has not received will be lost")
	}
	conf, err := g.LoadConfig()
	if err != nil {
		return err
	}
	if conf.Standalone() {
		return errors.New("recover: this replica is standalone, so there is nothing to recover; start it normally")
	}
	o, err := serverOptions(g, conf)
	if err != nil {
		return err
	}
	defer o.Logs.Close()
	survivor, err := server.OpenSurvivor(o)
	if err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	defer func() { err = errors.Join(err, survivor.Close()) }()
	p := textfmt.NewProgress(g.Stderr)
	found, err := survivor.Survey(ctx, func(left time.Duration) { p.Say("looking for the other replicas, %s left", textfmt.Duration(left)) })
	p.End()
	if err != nil {
		err = fmt.Errorf("recover: %w", err)
		if no, ok := errors.AsType[*raftnode.Refusal](err); ok && no.Help != "" {
			return textfmt.WithHint(err, no.Help)
		}
		return err
	}
	do := "do"
	if len(found.Others) == 1 {
		do = "does"
	}
	question := fmt.Sprintf("%s has all changes up to index %d (%s ago); %s %s not respond. Any later changes will be lost.",
		found.Name, found.Index, textfmt.Duration(time.Since(found.At)), strings.Join(found.Others, ", "), do)
	if !yes {
		question += " Form a new cluster from " + found.Name + "? [y/N]"
	}
	fmt.Fprint(g.Stderr, strings.Join(textfmt.Wrap(question, 78), "\n"), " ")
	if yes {
		fmt.Fprintln(g.Stderr)
	} else if err := output.ReadConfirmation(ctx, g.Stdin); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	id, err := survivor.Recover()
	if err != nil {
		return err
	}
	if g.Format == "json" {
		return json.NewEncoder(g.Stdout).Encode(map[string]any{"cluster": id, "replica": found.Name, "index": found.Index})
	}
	fmt.Fprintf(g.Stdout, "Cluster %s formed from %s. Start this replica now.\nOther replicas can join with an empty data directory.\n", textfmt.ShortID(id), found.Name)
	return nil
}
