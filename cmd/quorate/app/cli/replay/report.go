package replay

import (
	"cmp"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/incident"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode/archive"
)

// defaultReportPeriod is the length of a report without --from.
const defaultReportPeriod = time.Hour

func replayReportCommand(r *replay) *cobra.Command {
	var from, to, selector, format string
	c := &cobra.Command{
		Use:   "report",
		Short: "Summarize an incident",
		Long: `Shows the outcomes and latency of each application's requests, when it was
affected, which workers stood out, and which changes and observations preceded
the start and the end. It states what was recorded, and does not guess causes.
Without flags, it covers the last hour of the history. The HTML page has a
timeline, and loads nothing else.`,
		Example: `  quorate replay report --from 14:00 --to 14:30
  quorate replay report --dir bundle.tar.gz --context shop.example/
  quorate replay report --from 2h -o html > incident.html`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if format != "text" && format != "json" && format != "html" {
				return exit.Usagef("--output %q: must be text, json or html", format)
			}
			begin, err := r.MomentFlag("from", from)
			if err != nil {
				return err
			}
			a, end, err := r.openArchiveAt("to", to)
			if err != nil {
				return err
			}
			r.warnClockSkew(a, begin)
			period, err := r.reportPeriod(a, begin, end, from != "", to != "")
			if err != nil {
				return err
			}
			id := appid.Parse(selector)
			if id.Path != "/" {
				id.Path = fsm.Path(strings.TrimSuffix(string(id.Path), "/"))
			}
			report, err := incident.Build(a, r.opened.Observations, period.From, period.To, id)
			if err != nil {
				return err
			}
			switch format {
			case "json":
				r.Format = format
				return r.PrintJSON(report)
			case "html":
				return report.WriteHTML(textfmt.Exact(r.Stdout), r.TimeZone())
			}
			return r.WithPager(false, func(w io.Writer) error { return report.WriteText(w, r.TimeZone()) })
		},
	}
	c.Flags().StringVar(&from, "from", "", "start `TIME`: "+history.MomentHelp)
	c.Flags().StringVar(&to, "to", "", "end `TIME` or index (default: the end of the history)")
	c.Flags().StringVar(&selector, "context", "", "show one `APPLICATION` by the minute, such as /shop or shop.example/")
	c.Flags().StringVarP(&format, "output", "o", "text", "output `FORMAT`: text, json or html")
	r.AddPagerFlag(c)
	return c
}

// reportPeriod returns the times of the given points, or those of the history's last hour in place of missing ones.
func (r *replay) reportPeriod(a *archive.Reader, begin, end history.Moment, hasBegin, hasEnd bool) (p incident.Interval, err error) {
	for _, m := range []history.Moment{begin, end} {
		if m.Index > history.LastIndex(a) {
			return p, exit.Usagef("index %d: the history ends at %d", m.Index, history.LastIndex(a))
		}
	}
	first := history.Moment{Index: history.FirstIndex(a)}.StartIn(a)
	if observed := r.opened.Observations.First(); !observed.IsZero() && observed.Before(first) {
		first = observed
	}
	p.To = cmp.Or(end.StartIn(a), first)
	if last := r.opened.Observations.Last(); !hasEnd && last.After(p.To) {
		p.To = last
	}
	p.From = cmp.Or(begin.StartIn(a), first)
	if earliest := p.To.Add(-defaultReportPeriod); !hasBegin && (earliest.After(first) || first.After(p.To)) {
		p.From = earliest
	}
	switch {
	case p.From.After(p.To) && hasEnd:
		return p, exit.Usagef("--from %s is later than --to %s", textfmt.Time(p.From, r.TimeZone()), textfmt.Time(p.To, r.TimeZone()))
	case p.From.After(p.To):
		return p, exit.Usagef("--from %s: the history ends at %s", textfmt.Time(p.From, r.TimeZone()), textfmt.Time(p.To, r.TimeZone()))
	}
	return p, nil
}
