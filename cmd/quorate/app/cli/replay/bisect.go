package replay

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
)

func replayBisectCommand(r *replay) *cobra.Command {
	var when, since, until string
	c := &cobra.Command{
		Use:   "bisect --when CONDITION",
		Short: "Find the change or the observation that made a condition true",
		Long:  history.ConditionHelp,
		Example: `  quorate replay bisect --when 'worker("app-4").load < 0'
  quorate replay bisect --when '!context("w1", "/shop").enabled'
  quorate replay bisect --since 14:00 --when 'usable("/shop") == 0'`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if when == "" {
				return exit.Usagef(`--when is required, for example --when 'worker("w1").load < 0'`)
			}
			holds, err := history.ParseCondition(when)
			if err != nil {
				return exit.Usagef("--when: %w", err)
			}
			begin, err := r.MomentFlag("since", since)
			if err != nil {
				return err
			}
			a, end, err := r.openArchiveAt("until", until)
			if err != nil {
				return err
			}
			r.warnClockSkew(a, begin)
			first, err := begin.FirstIn(a)
			if err != nil {
				return err
			}
			last, err := end.LastIn(a)
			if err != nil {
				return err
			}
			if !begin.Time.IsZero() && first > 0 {
				first-- // the state at that time, which an observation can change before the next entry
			}
			first = max(first, history.FirstIndex(a))
			if first > last {
				return exit.Usagef("--since %d is later than --until %d", first, last)
			}
			search := history.Search{Condition: holds, First: first, Last: last, Since: begin.Time, NeedsChange: since == ""}
			if until != "" {
				search.Until = end.EndIn(a)
			}
			found, err := history.Bisect(cmd.Context(), a, r.opened.Observations, search)
			if err != nil {
				return fmt.Errorf("bisect: %w", err)
			}
			if r.Format == "json" {
				return r.PrintJSON(found)
			}
			found.Time = found.Time.In(r.TimeZone())
			fmt.Fprintln(r.Stdout, found)
			return nil
		},
	}
	c.Flags().StringVar(&when, "when", "", "`CONDITION` to search for")
	c.Flags().StringVar(&since, "since", "", "start `TIME` or index (default: when the condition is first false)")
	c.Flags().StringVar(&until, "until", "", "end `TIME` or index")
	r.AddOutputFlag(c)
	return c
}
