package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/raftnode/archive"
	"github.com/spf13/cobra"
)

func replayLogCommand(r *replay) *cobra.Command {
	var since, until string
	var follow bool
	var wanted eventFilter
	c := &cobra.Command{
		Use:   "log",
		Short: "List the recorded changes, one per line",
		Example: `  quorate replay log --since -10m
  quorate replay log --since 8402 --until 8412 -o json
  quorate replay log --worker app-3 --op DRAIN,HOLD,RELEASE
  quorate replay log --since 14:05 -f`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			begin, err := r.momentFlag("since", since)
			if err != nil {
				return err
			}
			end, err := r.momentFlag("until", until)
			if err != nil {
				return err
			}
			if follow && until != "" {
				return usageError{fmt.Errorf("--follow cannot be used with --until")}
			}
			a, err := r.openArchive()
			if err != nil {
				return err
			}
			r.warnClockSkew(a, begin, end)
			first, err := begin.FirstIn(a)
			if err != nil {
				return err
			}
			last := uint64(0)
			if until != "" {
				if last, err = end.LastIn(a); err != nil {
					return err
				}
				if end.Before(begin) {
					return usageError{fmt.Errorf("--since %s is later than --until %s", since, until)}
				}
				if last < first { // the period contains no entries
					if r.output != "json" {
						fmt.Fprintln(r.stdout, "No change.")
					}
					return nil
				}
			}
			return r.withPager(follow, func(w io.Writer) error {
				l := historyLog{r: r, p: newEventPrinter(r.globals, w), wanted: &wanted, last: max(first, 1) - 1}
				return l.print(cmd.Context(), a, first, last, follow)
			})
		},
	}
	c.Flags().StringVar(&since, "since", "", "start `TIME`: "+history.MomentHelp)
	c.Flags().StringVar(&until, "until", "", "end `TIME` or index")
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	wanted.addFlags(c)
	r.addPagerFlag(c)
	r.addOutputFlag(c)
	return c
}

// historyLog prints archive records as events. It skips corrupt records with a warning.
type historyLog struct {
	r       *replay
	p       *eventPrinter
	wanted  *eventFilter
	last    uint64 // index of the last entry printed
	damaged bool
}

func (l *historyLog) print(ctx context.Context, a *archive.Reader, first, last uint64, follow bool) error {
	for rec, err := range a.Records(first, last) {
		if err := l.add(&rec, err); err != nil || ctx.Err() != nil {
			return err
		}
	}
	if err := l.p.flush(); err != nil {
		return err
	}
	if follow {
		for rec, err := range a.Follow(ctx, max(l.last+1, first)) {
			if err := l.add(&rec, err); err != nil {
				return err
			}
			if err := l.p.flush(); err != nil {
				return err
			}
		}
	}
	if l.damaged {
		return exitCodeError(3)
	}
	return nil
}

func (l *historyLog) add(rec *archive.Record, damage error) error {
	if damage != nil {
		l.damaged = true
		fmt.Fprintf(l.r.stderr, "quorate: warning: %v\n", damage)
		return nil
	}
	events := history.Events(rec, l.last)
	l.last = rec.Index
	for _, e := range events {
		if err := l.p.add(&e, l.wanted); err != nil {
			return err
		}
	}
	return nil
}
