package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

func eventsCommand(g *globals) *cobra.Command {
	var since string
	var follow bool
	var wanted eventFilter
	c := &cobra.Command{
		Use:     "events",
		Short:   "Show recent changes and who made them",
		GroupID: groupHistory,
		Long: `Queries a replica for changes to the cluster state. The text output also
includes what that replica has observed, such as workers that became unreachable
(LOST), outages (UNAVAILABLE), problems (PROBLEM) and elections (LEADER). For
the times when it was not running, it shows what another replica observed. The
JSON output includes observations only with --observations, or if --op names one
of them. With an index, --since starts after that index.

With --follow, the command reconnects to any address of --addr if its replica
stops, and continues after the last change that it has received.`,
		Example: `  quorate events
  quorate events -f --worker app-3
  quorate events --context /shop
  quorate events --since 2h -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			m, err := g.parseMoment(since)
			if err != nil {
				return usageError{fmt.Errorf("--since: %w", err)}
			}
			wanted.warnOfUnknownOps(g)
			wanted.addSiteNames(func(id appid.ID) appid.ID { return g.resolveIfPossible(cmd.Context(), id) })
			q := api.EventsRequest{Since: m.String(), Seen: wanted.wantsObservations(cmd, g.output), Follow: &follow}
			return g.withPager(follow, func(w io.Writer) error {
				p := newEventPrinter(g, w)
				laterStart, err := g.client.streamEvents(cmd.Context(), q, func(e *api.Event) error {
					if e == nil { // no more events are buffered
						return p.flush()
					}
					return p.add(e, &wanted)
				})
				if err == nil && p.day == "" && g.output != "json" {
					fmt.Fprintln(w, describeNoEvents(laterStart))
				}
				return err
			})
		},
	}
	c.Flags().StringVar(&since, "since", "1h", "start `TIME`: "+history.MomentHelp)
	c.Flags().BoolVarP(&follow, "follow", "f", false, "keep printing new events until interrupted")
	wanted.addFlags(c)
	g.addPagerFlag(c)
	g.addClientFlags(c)
	return c
}

// eventFilter selects the events to show. An empty field matches all events.
type eventFilter struct {
	workers, contexts, ops []string
	observations           bool
}

func (f *eventFilter) addFlags(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.workers, "worker", nil, "filter by these `WORKERS`")
	c.Flags().StringSliceVar(&f.contexts, "context", nil, "filter by these `APPLICATIONS`, such as /shop or shop.example/")
	c.Flags().StringSliceVar(&f.ops, "op", nil, "filter by these `OPERATIONS` (the OP column)")
	c.Flags().BoolVar(&f.observations, "observations", false, "include what the replicas observed (default: yes, except with -o json)")
}

// addSiteNames lets any host of a declared site select its applications. Events have the name that
// identified the site at their time, so the given names stay in the filter.
func (f *eventFilter) addSiteNames(resolve func(appid.ID) appid.ID) {
	for _, selector := range slices.Clone(f.contexts) {
		if id := appid.Parse(selector); id.Host != "" {
			f.contexts = append(f.contexts, resolve(id).String())
		}
	}
}

// warnOfUnknownOps reports probable typos. They are no error, because a newer replica can have more operations.
func (f *eventFilter) warnOfUnknownOps(g *globals) {
	known := append(allOps(nil), history.Gap, observation.Unobserved)
	for _, op := range f.ops {
		if !slices.ContainsFunc(known, func(name string) bool { return strings.EqualFold(name, op) }) {
			g.printWarning(fmt.Sprintf("--op %q is not a known operation; use a name from the OP column", op))
		}
	}
}

// wantsObservations reports whether to list observations. Without a request, they would add rows to the JSON
// output that scripts parse.
func (f *eventFilter) wantsObservations(cmd *cobra.Command, output string) bool {
	if cmd.Flags().Changed("observations") {
		return f.observations
	}
	return output != "json" || slices.ContainsFunc(f.ops, history.IsObservation)
}

// matches reports whether e should be shown. A gap in the history is always shown, because the
// missing events might have matched the filter.
func (f *eventFilter) matches(e *api.Event) bool {
	one := func(list []string, of string) bool { return len(list) == 0 || slices.Contains(list, of) }
	op := len(f.ops) == 0 || slices.ContainsFunc(f.ops, func(op string) bool { return strings.EqualFold(op, e.Op) })
	if e.Op == history.Gap || e.Op == observation.Unobserved {
		return true
	}
	return one(f.workers, e.Route) && f.matchesApplication(e) && op
}

func (f *eventFilter) matchesApplication(e *api.Event) bool {
	isAbout := func(selector string) bool { return history.IsAbout(e, appid.Parse(selector)) }
	return len(f.contexts) == 0 || slices.ContainsFunc(f.contexts, isAbout)
}

// eventPrinter prints events either as a table with a heading for each day, or as one JSON object
// per line.
type eventPrinter struct {
	w     io.Writer
	buf   bytes.Buffer  // output that has not been written to w yet
	json  *json.Encoder // nil for text output
	zone  *time.Location
	day   string
	table textfmt.Table
}

func newEventPrinter(g *globals, w io.Writer) *eventPrinter {
	p := &eventPrinter{w: textfmt.Unedited(w), zone: g.timeZone()}
	if g.output == "json" {
		p.json = json.NewEncoder(&p.buf)
		p.json.SetEscapeHTML(false)
	}
	p.table = textfmt.Table{
		Head:  []string{"INDEX", "TIME", "VIA", "FROM", "OP", "WORKER", "CONTEXT", "DETAIL"},
		Right: map[string]bool{"INDEX": true},
		Width: textfmt.Columns(g.stdout),
	}
	return p
}

// add prints e if it matches the filter. The output is buffered until flush is called or the buffer
// is full.
func (p *eventPrinter) add(e *api.Event, wanted *eventFilter) error {
	if !wanted.matches(e) {
		return nil
	}
	if p.json != nil {
		if err := p.json.Encode(e); err != nil || p.buf.Len() < 64<<10 {
			return err
		}
		return p.flush()
	}
	at := e.Time.In(p.zone)
	if day := at.Format("2006-01-02 MST"); day != p.day {
		if err := p.flush(); err != nil {
			return err
		}
		p.day = day
		fmt.Fprintln(&p.buf, day)
	}
	p.table.Add(strconv.FormatUint(e.Index, 10), at.Format("15:04:05"), textfmt.Dash(e.Replica), textfmt.Dash(e.Source), e.Op,
		textfmt.Dash(e.Route), textfmt.Dash(e.Context), detailOf(e))
	if p.table.Len() >= 1000 { // print in batches; a later batch can have wider columns
		return p.flush()
	}
	return nil
}

// detailOf returns the human-readable detail of an event. It identifies replicas by name where
// possible.
func detailOf(e *api.Event) string {
	detail := e.Detail
	if e.Op == fsm.EventBar { // the detail is the ID of the removed replica
		detail = textfmt.ShortID(detail)
	}
	if e.Op == observation.Problem || e.Op == observation.Solved {
		detail = strings.Join(textfmt.NonEmpty(e.Code, detail), ": ")
	}
	aliasLimitsScope := e.Op == fsm.EventDrain || e.Op == fsm.EventHold || e.Op == fsm.EventRelease || e.Op == fsm.EventRollout || e.Op == fsm.EventRoll || e.Op == fsm.EventLiveVersion
	switch {
	case e.Alias != "" && (e.Op == observation.Unavailable || e.Op == observation.Available):
		return "on " + e.Alias + ": " + detail
	case e.Op == fsm.EventBar && e.Peer == "":
		return "replica " + detail + " removed"
	case e.Op == fsm.EventBar:
		return fmt.Sprintf("replica %s (%s) removed", e.Peer, detail)
	case e.Peer != "":
		return strings.Join(textfmt.NonEmpty("replica "+e.Peer, detail), ": ")
	case e.Alias != "" && aliasLimitsScope:
		return strings.Join(textfmt.NonEmpty("only "+e.Alias, detail), ": ")
	}
	return detail
}

func (p *eventPrinter) flush() error {
	if p.table.Len() > 0 {
		p.table.Print(&p.buf)
	}
	_, err := p.buf.WriteTo(p.w)
	return err
}
