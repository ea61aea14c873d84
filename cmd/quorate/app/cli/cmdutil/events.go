package cmdutil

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
	"github.com/quorate/quorate/cmd/quorate/app/cli/output"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// EventFilter selects the events to show. An empty field matches all events.
type EventFilter struct {
	Workers, Contexts, Ops []string
	observations           bool
}

// AddFlags adds the flags to c.
func (f *EventFilter) AddFlags(c *cobra.Command) {
	c.Flags().StringSliceVar(&f.Workers, "worker", nil, "filter by these `WORKERS`")
	c.Flags().StringSliceVar(&f.Contexts, "context", nil, "filter by these `APPLICATIONS`, such as /shop or shop.example/")
	c.Flags().StringSliceVar(&f.Ops, "op", nil, "filter by these `OPERATIONS` (the OP column)")
	c.Flags().BoolVar(&f.observations, "observations", false, "include what the replicas observed (default: yes, except with -o json)")
}

// AddSiteNames lets any host of a declared site select its applications. Events have the name that
// identified the site at their time, so the given names stay in the filter.
func (f *EventFilter) AddSiteNames(resolve func(appid.ID) appid.ID) {
	for _, selector := range slices.Clone(f.Contexts) {
		if id := appid.Parse(selector); id.Host != "" {
			f.Contexts = append(f.Contexts, resolve(id).String())
		}
	}
}

// WarnOfUnknownOps reports probable typos. They are no error, because a newer replica can have more operations.
func (f *EventFilter) WarnOfUnknownOps(g *output.Streams) {
	known := append(slices.Concat(history.RecordedOps(), history.ObservedOps()), history.Gap, observation.Unobserved)
	for _, op := range f.Ops {
		if !slices.ContainsFunc(known, func(name string) bool { return strings.EqualFold(name, op) }) {
			g.PrintWarning(fmt.Sprintf("--op %q is not a known operation; use a name from the OP column", op))
		}
	}
}

// WantsObservations reports whether to list observations. Without a request, they would add rows to the JSON
// output that scripts parse.
func (f *EventFilter) WantsObservations(cmd *cobra.Command, output string) bool {
	if cmd.Flags().Changed("observations") {
		return f.observations
	}
	return output != "json" || slices.ContainsFunc(f.Ops, history.IsObservation)
}

// Matches reports whether e should be shown. A gap in the history is always shown, because the
// missing events might have matched the filter.
func (f *EventFilter) Matches(e *api.Event) bool {
	one := func(list []string, of string) bool { return len(list) == 0 || slices.Contains(list, of) }
	op := len(f.Ops) == 0 || slices.ContainsFunc(f.Ops, func(op string) bool { return strings.EqualFold(op, e.Op) })
	if e.Op == history.Gap || e.Op == observation.Unobserved {
		return true
	}
	return one(f.Workers, e.Route) && f.matchesApplication(e) && op
}

func (f *EventFilter) matchesApplication(e *api.Event) bool {
	isAbout := func(selector string) bool { return history.IsAbout(e, appid.Parse(selector)) }
	return len(f.Contexts) == 0 || slices.ContainsFunc(f.Contexts, isAbout)
}

// EventPrinter prints events either as a table with a heading for each day, or as one JSON object
// per line.
type EventPrinter struct {
	w     io.Writer
	buf   bytes.Buffer  // output that has not been written to w yet
	json  *json.Encoder // nil for text output
	zone  *time.Location
	day   string
	table textfmt.Table
}

// NewEventPrinter returns a printer that writes to w in the format of s.
func NewEventPrinter(s *output.Streams, w io.Writer) *EventPrinter {
	p := &EventPrinter{w: textfmt.Unedited(w), zone: s.TimeZone()}
	if s.Format == "json" {
		p.json = json.NewEncoder(&p.buf)
		p.json.SetEscapeHTML(false)
	}
	p.table = textfmt.Table{
		Head:  []string{"INDEX", "TIME", "VIA", "FROM", "OP", "WORKER", "CONTEXT", "DETAIL"},
		Right: map[string]bool{"INDEX": true},
		Width: textfmt.Columns(s.Stdout),
	}
	return p
}

// Add prints e if it matches the filter. The output is buffered until Flush is called or the buffer
// is full.
func (p *EventPrinter) Add(e *api.Event, wanted *EventFilter) error {
	if !wanted.Matches(e) {
		return nil
	}
	if p.json != nil {
		if err := p.json.Encode(e); err != nil || p.buf.Len() < 64<<10 {
			return err
		}
		return p.Flush()
	}
	at := e.Time.In(p.zone)
	if day := at.Format("2006-01-02 MST"); day != p.day {
		if err := p.Flush(); err != nil {
			return err
		}
		p.day = day
		fmt.Fprintln(&p.buf, day)
	}
	p.table.Add(strconv.FormatUint(e.Index, 10), at.Format("15:04:05"), textfmt.Dash(e.Replica), textfmt.Dash(e.Source), e.Op,
		textfmt.Dash(e.Route), textfmt.Dash(e.Context), view.DetailOf(e))
	if p.table.Len() >= 1000 { // print in batches; a later batch can have wider columns
		return p.Flush()
	}
	return nil
}

// HasRows reports whether the table has had an event.
func (p *EventPrinter) HasRows() bool { return p.day != "" }

// Flush writes the buffered events.
func (p *EventPrinter) Flush() error {
	if p.table.Len() > 0 {
		p.table.Print(&p.buf)
	}
	_, err := p.buf.WriteTo(p.w)
	return err
}
