package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

func tokensCommand(g *cmdutil.Globals) *cobra.Command {
	c := &cobra.Command{
		Use:     "tokens",
		Short:   "List the admin tokens, or add or revoke one",
		GroupID: cmdutil.GroupMaintain,
		Long: `A replica checks tokens only if it has admin.tokens_file, for which "generate"
creates a line. It then also accepts the tokens that "add" stores in the Raft
log for the whole cluster.`,
		Example: `  quorate tokens
  quorate tokens add alice --role drain --expires 90d
  quorate tokens revoke alice`,
		Args: cmdutil.UnknownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return listTokens(cmd.Context(), g) },
	}
	g.AddClientFlags(c)
	c.AddCommand(tokensAddCommand(g), tokensRevokeCommand(g), tokensGenerateCommand(g))
	return c
}

func warnUnlessRequired(g *cmdutil.Globals, required bool) {
	if !required {
		g.PrintWarning("this replica checks no tokens, because admin.tokens_file is not set")
	}
}

// parseLifetime parses a duration, which can be a number of days.
func parseLifetime(v string) (time.Duration, error) {
	d, err := time.ParseDuration(v)
	if days, notDays := strconv.ParseUint(strings.TrimSuffix(v, "d"), 10, 16); notDays == nil && strings.HasSuffix(v, "d") {
		d, err = time.Duration(days)*24*time.Hour, nil
	}
	if err != nil || d <= 0 {
		return 0, errors.New("must be a positive duration, such as 12h or 90d")
	}
	return d, nil
}

func tokensAddCommand(g *cmdutil.Globals) *cobra.Command {
	var rights tokenRights
	var reason string
	var lifetime time.Duration
	c := &cobra.Command{
		Use:   "add NAME --role ROLE",
		Short: "Create a token, and print it once",
		Example: `  quorate tokens add alice --role drain --expires 90d
  quorate tokens add shop-ci --role deploy --balancer shop > shop-ci.token`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := rights.validate(); err != nil {
				return err
			}
			request := api.AddTokenRequest{Name: args[0], Role: rights.role, Balancer: rights.balancer, Lifetime: lifetime.Seconds(), Reason: reason}
			did, raw, err := api.AddToken.Call(cmd.Context(), g.Client, request)
			if err != nil {
				return fmt.Errorf("tokens add: %w", err)
			}
			warnUnlessRequired(g, did.Required)
			if did.Warning != "" {
				g.PrintWarning(did.Warning)
			}
			if len(did.Unconfirmed) > 0 {
				g.PrintWarning("not confirmed by " + strings.Join(did.Unconfirmed, ", ") + ": the token may not work there yet")
			}
			return g.PrintResult(raw, "%s", did.Token)
		},
	}
	rights.addFlags(c)
	c.Flags().Func("expires", "let the token expire after this `DURATION`, such as 90d", func(v string) (err error) {
		lifetime, err = parseLifetime(v)
		return err
	})
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}

// listTokens prints the tokens with their expiry and last use.
func listTokens(ctx context.Context, g *cmdutil.Globals) error {
	list, raw, err := api.ListTokens.Call(ctx, g.Client, endpoint.None{})
	if err != nil {
		return fmt.Errorf("tokens: %w", err)
	}
	warnUnlessRequired(g, list.Required)
	if g.Format == "json" || len(list.Tokens) == 0 {
		return g.PrintResult(raw, "There are no tokens.")
	}
	relative := func(t *time.Time, otherwise string) string {
		if t == nil {
			return otherwise
		} else if left := time.Until(*t); left > 0 {
			return "in " + textfmt.Duration(left)
		}
		return textfmt.Duration(time.Since(*t)) + " ago"
	}
	t := textfmt.Table{Head: []string{"NAME", "ROLE", "STORED IN", "ADDED BY", "EXPIRES", "LAST USED"}}
	for _, x := range list.Tokens {
		store := "cluster"
		if x.File {
			store = "file"
		}
		role := x.Role
		if x.Balancer != "" {
			role += " (" + x.Balancer + ")"
		}
		t.Add(x.Name, role, store, cmp.Or(x.By, "-"), relative(x.Expires, "never"), relative(x.LastUsed, "-"))
	}
	t.Print(g.Stdout)
	return nil
}

func tokensRevokeCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:        "revoke NAME",
		SuggestFor: []string{"remove", "rm", "delete"},
		Short:      "Revoke a token on all replicas",
		Example:    "  quorate tokens revoke alice\n  quorate tokens revoke pipeline --reason \"found in a build log\"",
		Args:       cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			did, raw, err := api.RevokeToken.Call(cmd.Context(), g.Client, api.RevokeTokenRequest{Name: args[0], Reason: reason})
			if err != nil {
				return fmt.Errorf("tokens revoke: %w", err)
			}
			if len(did.Unconfirmed) > 0 {
				g.PrintWarning("not confirmed by " + strings.Join(did.Unconfirmed, ", ") + ": the token may work there until that replica has caught up")
			}
			return g.PrintResult(raw, "Revoked %s at index %d.", did.Name, did.Index)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}
