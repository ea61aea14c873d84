package replay

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode/archive"
)

func replayLogCommand(r *replay) *cobra.Command {
	var since, until string
	var follow bool
	var wanted cmdutil.EventFilter
	c := &cobra.Command{
		Use:   "log",
		Short: "List the recorded changes and observations, one per line",
		Long: `The VIA column names the replica that received a change or made an observation.
The JSON output has the observations only with --observations, or if --op names
one of them.`,
		Example: `  quorate replay log --since -10m
  quorate replay log --since 8402 --until 8412 -o json
  quorate replay log --worker app-3 --op DRAIN,HOLD,RELEASE
  quorate replay log --since 14:05 -f`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			wanted.WarnOfUnknownOps(&r.Streams)
			begin, err := r.MomentFlag("since", since)
			if err != nil {
				return err
			}
			end, err := r.MomentFlag("until", until)
			if err != nil {
				return err
			}
			if follow && until != "" {
				return exit.Usagef("--follow cannot be used with --until")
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
					return exit.Usagef("--since %s is later than --until %s", since, until)
				}
			}
			wanted.AddSiteNames(func(id appid.ID) appid.ID { return resolveInArchive(a, cmp.Or(last, history.LastIndex(a)), id) })
			l := historyLog{r: r, entries: a, wanted: &wanted, first: first, last: max(first, 1) - 1, from: begin.StartIn(a), latest: map[string]time.Time{}}
			if wanted.WantsObservations(cmd, r.Format) {
				l.observations = r.opened.Observations
			}
			if until != "" {
				l.hasEnd = true
				l.end = last
				l.to = end.EndIn(a)
			}
			return r.WithPager(follow, func(w io.Writer) error {
				l.p = cmdutil.NewEventPrinter(&r.Streams, w)
				err := l.print(cmd.Context(), follow)
				printedNothing := !l.p.HasRows() && r.Format != "json"
				if err == nil && l.hasEnd && printedNothing {
					fmt.Fprintln(w, "No change.")
				}
				return err
			})
		},
	}
	c.Flags().StringVar(&since, "since", "", "start `TIME`: "+history.MomentHelp)
	c.Flags().StringVar(&until, "until", "", "end `TIME` or index")
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	wanted.AddFlags(c)
	r.AddPagerFlag(c)
	r.AddOutputFlag(c)
	return c
}

// resolveInArchive returns the result of appid.Resolve at an index. If the archive has no state for
// that index, it returns id, because the log can still list the intact entries.
func resolveInArchive(a *archive.Reader, index uint64, id appid.ID) appid.ID {
	state, _, err := a.StateAt(index)
	if err != nil {
		return id
	}
	resolved, _ := appid.Resolve(state, id, "")
	return resolved
}

// historyLog prints log entries and observations as events. It skips corrupt entries with a warning.
type historyLog struct {
	r            *replay
	p            *cmdutil.EventPrinter
	entries      *archive.Reader
	observations *observation.Reader // nil to omit them
	wanted       *cmdutil.EventFilter

	hasEnd     bool
	first, end uint64    // the range of the entries
	from, to   time.Time // the period of the observations; zero leaves an end open

	mu      sync.Mutex           // guards the printer and the fields below while following
	last    uint64               // index of the last entry printed
	latest  map[string]time.Time // the time of each replica's last observation that was printed
	damaged bool
}

func (l *historyLog) print(ctx context.Context, follow bool) error {
	records := l.entries.Records(l.first, l.end)
	if l.hasEnd && l.end < max(l.first, 1) {
		records = func(func(archive.Record, error) bool) {}
	}
	for item, err := range history.Merge(records, l.observations.Events(l.from, l.to)) {
		if err := l.add(&item, err); err != nil || ctx.Err() != nil {
			return err
		}
	}
	if err := l.p.Flush(); err != nil {
		return err
	}
	if follow {
		group, ctx := errgroup.WithContext(ctx)
		next := max(l.last+1, l.first)
		group.Go(func() error { return l.followEntries(ctx, next) })
		group.Go(func() error { return l.followObservations(ctx) })
		if err := group.Wait(); err != nil {
			return err
		}
	}
	if l.damaged {
		return exit.Code(3)
	}
	return nil
}

func (l *historyLog) followEntries(ctx context.Context, from uint64) error {
	for rec, err := range l.entries.Follow(ctx, from) {
		l.mu.Lock()
		err = cmp.Or(l.add(&history.Item{Record: rec}, err), l.p.Flush())
		l.mu.Unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

// followObservations prints new observations. Those of other replicas arrive late, when their files are copied.
func (l *historyLog) followObservations(ctx context.Context) (err error) {
	const lookBack = 5 * time.Minute
	for err == nil && l.observations != nil && syncutil.Sleep(ctx, 500*time.Millisecond) == nil {
		l.observations.Refresh()
		l.mu.Lock()
		printed := maps.Clone(l.latest)
		for e := range l.observations.Events(time.Now().Add(-lookBack), time.Time{}) {
			if e.Time.After(printed[e.Replica]) && !e.Time.Before(l.from) {
				err = cmp.Or(err, l.add(&history.Item{Observation: &e}, nil))
			}
		}
		err = cmp.Or(err, l.p.Flush())
		l.mu.Unlock()
	}
	return err
}

func (l *historyLog) add(item *history.Item, damage error) error {
	if damage != nil {
		l.damaged = true
		fmt.Fprintf(l.r.Stderr, "quorate: warning: %v\n", damage)
		return nil
	}
	if e := item.Observation; e != nil {
		l.latest[e.Replica] = e.Time
		if !observation.IsListed(e) {
			return nil
		}
		return l.p.Add(e, l.wanted)
	}
	events := history.Events(&item.Record, l.last)
	l.last = item.Record.Index
	for _, e := range events {
		if err := l.p.Add(&e, l.wanted); err != nil {
			return err
		}
	}
	return nil
}
