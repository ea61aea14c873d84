package cli

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

func workersWeightCommand(g *cmdutil.Globals) *cobra.Command {
	var reason string
	c := &cobra.Command{
		Use:   "weight NAME PERCENT",
		Short: "Scale a worker's share of new sessions",
		Long: `PERCENT is 0% to 1000% and multiplies the worker's load factor. At 0% the worker
is on standby, and 100% removes the override. Existing sessions are unaffected.
The weight stays in effect even if the worker restarts.`,
		Example: `  quorate workers weight app-3 10% --reason "canary of 2.4"
  quorate workers weight app-3 100%`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			digits, hasSign := strings.CutSuffix(args[1], "%")
			percent, err := strconv.Atoi(digits)
			isPercentage := err == nil && hasSign
			if !isPercentage || percent < 0 || percent > fsm.MaxWeight {
				return exit.Usagef("weight %q: must be a whole percentage from 0%% to %d%%, such as 10%%", args[1], fsm.MaxWeight)
			}
			result, raw, err := api.SetWorkerWeight.Call(cmd.Context(), g.Client, api.WeightRequest{Route: args[0], Percent: &percent, Reason: reason})
			if err != nil {
				return fmt.Errorf("workers weight: %w", err)
			}
			g.WarnUnconfirmed(result.Unconfirmed)
			return g.PrintResult(raw, "%s now has a weight of %d%%.", args[0], percent)
		},
	}
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record in the history")
	g.AddClientFlags(c)
	return c
}

// describeWeights lists the weight overrides for the status, each with the command that removes it.
func describeWeights(weights map[string]*api.Weight, now time.Time) (list []string) {
	for _, route := range slices.SortedFunc(maps.Keys(weights), textfmt.Natural) {
		w := weights[route]
		list = append(list, fmt.Sprintf("%s: %s for %s.\nTo reset: %s", textfmt.Short(route), view.WeightNote(w), textfmt.Duration(now.Sub(w.Since)),
			textfmt.Command("quorate", "workers", "weight").Operands(route, "100%")))
	}
	return list
}

// slowStartNote lists the contexts of a worker that are in slow start.
func slowStartNote(percent map[string]int) string {
	var list []string
	for _, path := range slices.Sorted(maps.Keys(percent)) {
		list = append(list, fmt.Sprintf("%s at %d%%", path, percent[path]))
	}
	return "slow start: " + textfmt.Some(list, 3)
}
