package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/server"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
	"github.com/spf13/cobra"
)

func recoverCommand(g *globals) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:     "recover",
		Short:   "Recover from permanent quorum loss by forming a new cluster",
		GroupID: groupCluster,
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
	g.addConfigFlags(c)
	g.addOutputFlag(c)
	return c
}

func runRecover(ctx context.Context, g *globals, yes bool) (err error) {
	if !yes && !g.canPrompt() {
		return usageError{errors.New("recover: --yes is required without a terminal, because changes that this replica has not received will be lost")}
	}
	conf, err := g.loadConfig()
	if err != nil {
		return err
	}
	if conf.Standalone() {
		return errors.New("recover: this replica is standalone, so there is nothing to recover; start it normally")
	}
	o, err := g.serverOptions(conf)
	if err != nil {
		return err
	}
	defer o.Logs.Close()
	survivor, err := server.OpenSurvivor(o)
	if err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	defer func() { err = errors.Join(err, survivor.Close()) }()
	p := textfmt.NewProgress(g.stderr)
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
	fmt.Fprint(g.stderr, strings.Join(textfmt.Wrap(question, 78), "\n"), " ")
	if yes {
		fmt.Fprintln(g.stderr)
	} else if err := readConfirmation(ctx, g.stdin); err != nil {
		return fmt.Errorf("recover: %w", err)
	}
	id, err := survivor.Recover()
	if err != nil {
		return err
	}
	if g.output == "json" {
		return json.NewEncoder(g.stdout).Encode(map[string]any{"cluster": id, "replica": found.Name, "index": found.Index})
	}
	fmt.Fprintf(g.stdout, "Cluster %s formed from %s. Start this replica now.\nOther replicas can join with an empty data directory.\n", textfmt.ShortID(id), found.Name)
	return nil
}

// readConfirmation reads one line from stdin. It returns nil for "y" or "yes", and an error
// otherwise.
func readConfirmation(ctx context.Context, stdin io.Reader) error {
	return interruptible(ctx, func() error {
		line, _ := bufio.NewReader(stdin).ReadString('\n')
		if answer := strings.ToLower(strings.TrimSpace(line)); answer != "y" && answer != "yes" {
			return errors.New("nothing was changed")
		}
		return nil
	})
}
