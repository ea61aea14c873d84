package incident

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// A presenter formats the parts of a report for people, in one time zone.
type presenter struct {
	*Report
	zone *time.Location
}

// Clock formats a time, with its date unless that is the day on which the period starts.
func (p presenter) Clock(t time.Time) string {
	t = t.In(p.zone)
	if t.Format(time.DateOnly) == p.From.In(p.zone).Format(time.DateOnly) {
		return t.Format(time.TimeOnly)
	}
	return t.Format(time.DateTime)
}

// Period describes the period of the report.
func (p presenter) Period() string {
	return fmt.Sprintf("%s to %s %s (%s)", p.From.In(p.zone).Format(time.DateTime), p.Clock(p.To), p.To.In(p.zone).Format("MST"), formatDuration(p.To.Sub(p.From)))
}

func formatDuration(d time.Duration) string { return textfmt.Duration(d.Round(time.Second)) }

// When describes an interval, which may not have ended.
func (p presenter) When(i Interval, isOngoing bool) string {
	if isOngoing && i.To.Before(p.To) { // the replicas that saw it stopped observing
		return fmt.Sprintf("%s to %s or later (at least %s)", p.Clock(i.From), p.Clock(i.To), formatDuration(i.Duration()))
	}
	if isOngoing {
		return fmt.Sprintf("since %s (at least %s)", p.Clock(i.From), formatDuration(i.Duration()))
	}
	return fmt.Sprintf("%s to %s (%s)", p.Clock(i.From), p.Clock(i.To), formatDuration(i.Duration()))
}

// Coverage returns sentences on who was observing.
func (p presenter) Coverage() (lines []string) {
	if len(p.Observers) == 0 {
		return []string{"No replica's observations cover this period, so it is unknown whether any application was affected."}
	}
	var names []string
	for _, s := range p.Observers {
		names = append(names, s.Replica)
	}
	names = slices.Compact(names)
	lines = append(lines, "Observed by "+strings.Join(names, ", ")+".")
	if p.Context != "" {
		lines = append(lines, "Limited to what can concern "+p.Context+".")
	}
	for _, gap := range p.Unobserved {
		lines = append(lines, "Unknown, because no replica was observing: "+p.When(gap, false)+".")
	}
	for _, name := range names {
		gaps := p.gapsOf(name)
		if len(gaps) == 0 {
			continue
		}
		text := "No observations or request counts from " + name + ": " + p.When(gaps[0], false)
		if len(gaps) > 1 {
			text += ", and " + textfmt.Plural(len(gaps)-1, "later gap", "later gaps")
		}
		lines = append(lines, text+".")
	}
	return lines
}

// gapsOf returns when a replica was not observing although others were, for longer than the detection delay.
func (p presenter) gapsOf(replica string) (gaps []Interval) {
	covered := p.From
	for _, s := range append(slices.Clip(p.Observers), observation.Span{Replica: replica, From: p.To, To: p.To}) {
		if s.Replica != replica {
			continue
		}
		gap := Interval{covered, s.From}
		alone := gap.Duration()
		for _, u := range p.Unobserved {
			alone -= max(0, earliest(u.To, gap.To).Sub(latest(u.From, gap.From)))
		}
		if alone > observation.DetectionDelay {
			gaps = append(gaps, gap)
		}
		covered = s.To
	}
	return gaps
}

// Summary returns a sentence on how many applications were affected.
func (p presenter) Summary() string {
	if len(p.Observers) == 0 {
		return ""
	}
	affected, unrouted := p.OmittedApplications, ""
	for _, a := range p.Applications {
		if a.Name != "" {
			affected++
		} else {
			unrouted = textfmt.Plural(int(a.Failed+a.ClientErrors), "request", "requests") + " got an error without reaching an application."
		}
	}
	if affected == 0 && unrouted == "" && len(p.Unobserved) > 0 {
		return "No application was seen to be affected while replicas were observing. If none was running in between, all applications were unavailable."
	}
	if affected == 0 {
		return cmp.Or(unrouted, "No application was seen to be unavailable, or to have many errors or slow responses.")
	}
	text := textfmt.Plural(affected, "application was", "applications were") + " affected"
	return strings.TrimSpace(text + ". " + unrouted)
}

// StartHeading introduces BeforeStart. The request counts do not show when in its first minute an episode started.
func (e Episode) StartHeading() string {
	if e.IsOutage {
		return "Before the start"
	}
	return "Before and in its first minute"
}

// String returns a phrase such as `app-1 held: "kernel update"; by ops`.
func (h Hold) String() string {
	verb := "held"
	if h.Mode == fsm.HoldDrain.String() {
		verb = "drained"
	}
	if h.Route == "" {
		verb += " on all workers"
	}
	text := strings.Join(textfmt.NonEmpty(h.Route, h.Alias+h.Context, verb), " ")
	if h.Reason != "" {
		text += fmt.Sprintf(": %q", h.Reason)
	}
	if h.By != "" {
		text += "; by " + h.By
	}
	return text
}

// Title names the application.
func (a *Application) Title() string { return cmp.Or(a.Name, "Requests that reached no application") }

// String returns a phrase such as "12 of 200 requests failed".
func (c Counts) String() string {
	if c.Requests == 0 {
		return "no requests were recorded"
	}
	text := fmt.Sprintf("%d of %d requests failed", c.Failed, c.Requests)
	if c.ClientErrors > 0 {
		text += fmt.Sprintf(", and %d got 4xx", c.ClientErrors)
	}
	if c.unknownAbandoned > 0 {
		text += fmt.Sprintf(", and the clients of %d gave up", c.unknownAbandoned)
	}
	if c.Latency.Slow > 0 {
		text += ", and " + textfmt.Plural(int(c.Latency.Slow), "was slow", "were slow")
	}
	return text
}

// DescribeStandouts returns a sentence for each way in which a worker stands out.
func (c Counts) DescribeStandouts() (lines []string) {
	for _, s := range c.Standouts {
		if s.Failed > 0 {
			lines = append(lines, fmt.Sprintf("Worker %s stands out, with %d of the failed requests", s.Worker, s.Failed))
		}
		if s.Slow > 0 {
			wait := time.Duration(s.SlowMillis) * time.Millisecond / time.Duration(s.Slow)
			lines = append(lines, fmt.Sprintf("Worker %s stands out, with %d of the slow responses, after %s on average", s.Worker, s.Slow, textfmt.Seconds(wait)))
		}
	}
	return lines
}

// Describe returns one line for an event. The replicas are those that observed it.
func (presenter) Describe(e api.Event, seenBy []string) string {
	subject := strings.Join(textfmt.NonEmpty(e.Route, e.Peer, e.Context), " ")
	what, detail, author := history.Describe(&e)
	if len(seenBy) > 0 {
		author = "seen by " + strings.Join(seenBy, ", ")
	} else if e.Op == observation.Leader { // one replica's observation stands for those of all
		author = ""
	}
	if observation.IsOfObserver(&e) {
		subject, author = e.Replica, ""
	}
	text := strings.Join(textfmt.NonEmpty(strings.Join(textfmt.NonEmpty(subject, what), " "), detail), ": ")
	return strings.Join(textfmt.NonEmpty(text, author), "; ")
}

// WriteText writes the report as plain text.
func (r *Report) WriteText(w io.Writer, zone *time.Location) error {
	p := presenter{r, zone}
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(textfmt.Plain(fmt.Sprintf(format, args...)) + "\n") }
	line("Report for %s", p.Period())
	for _, text := range textfmt.NonEmpty(append(p.Coverage(), p.Summary())...) {
		line("%s", text)
	}
	for _, warning := range r.Warnings {
		line("Warning: %s", warning)
	}
	more := func(indent string, n int) {
		if n > 0 {
			line("%sand %d more", indent, n)
		}
	}
	overview := p.Overview()
	if len(overview.Headlines) > 0 {
		line("")
	}
	for _, h := range overview.Headlines {
		line("%s", h.Title)
		for _, text := range h.Facts {
			line("  %s", text)
		}
	}
	more("", overview.Omitted)
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i, cells := range p.Table() {
		cells[0] = textfmt.Plain(cells[0])
		row := strings.Join(cells, "\t")
		if i == 0 {
			row = "\n" + strings.ToUpper(row)
		}
		fmt.Fprintln(table, row)
	}
	table.Flush()
	for _, text := range p.Legend() {
		line("%s", text)
	}
	precedents := func(title string, list []Precedent) {
		if len(list) > 0 {
			line("    %s", title)
		}
		for _, e := range list {
			line("      %s  %s", p.Clock(e.Time), p.Describe(e.Event, e.SeenBy))
		}
	}
	for _, a := range r.Applications {
		line("")
		line("%s: %s", a.Title(), a.Counts)
		for _, e := range a.Episodes {
			line("  %s: %s", p.When(e.Interval, e.Ongoing), e.What)
			if len(a.Episodes) > 1 {
				line("    In those minutes, %s", e.Counts)
			}
			for _, text := range e.Findings() {
				line("    %s", text)
			}
			precedents(e.StartHeading()+":", e.BeforeStart)
			precedents("Before the end:", e.BeforeEnd)
		}
		more("  ", a.OmittedEpisodes)
	}
	more("", r.OmittedApplications)
	totals := p.DisruptionTotals()
	if len(totals) > 0 {
		b.WriteString("\nAll moved sessions and refusals\n")
	}
	for _, text := range totals {
		line("  %s", text)
	}
	if len(r.Holds) > 0 {
		b.WriteString("\nDrains and holds from before the period\n")
	}
	for _, h := range r.Holds {
		line("  %s  %s", p.Clock(h.Since), h)
	}
	more("  ", r.OmittedHolds)
	if len(r.Conditions) > 0 {
		b.WriteString("\nObservations\n")
	}
	for _, c := range r.Conditions {
		line("  %s: %s (%s)", p.When(c.Interval, c.Ongoing), strings.Join(textfmt.NonEmpty(c.What, c.Detail), ": "), c.Witnesses())
	}
	more("  ", r.OmittedConditions)
	if len(r.Changes) > 0 {
		b.WriteString("\nChanges\n")
	}
	for _, e := range r.Changes {
		line("  %s  %s", p.Clock(e.Time), p.Describe(e, nil))
	}
	more("  ", r.OmittedChanges)
	_, err := io.WriteString(w, b.String())
	return err
}
