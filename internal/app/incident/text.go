package incident

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/internal/app/observation"
	"github.com/quorate/quorate/internal/base/textfmt"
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
	lines = append(lines, "Observed by "+strings.Join(slices.Compact(names), ", ")+".")
	for _, gap := range p.Unobserved {
		lines = append(lines, "Unknown, because no replica was observing: "+p.When(gap, false)+".")
	}
	return lines
}

// Summary returns a sentence on how many applications were affected.
func (p presenter) Summary() string {
	affected := p.OmittedApplications
	for _, a := range p.Applications {
		affected += min(len(a.Name), 1)
	}
	if len(p.Observers) == 0 {
		return ""
	}
	if affected == 0 {
		return "No application was seen to be unavailable or to have many errors."
	}
	return fmt.Sprintf("%s affected; %s had requests without many errors.", textfmt.Plural(affected, "application was", "applications were"), textfmt.Plural(p.Unaffected, "other", "others"))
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
	return text
}

// Describe returns one line for an event. The replicas are those that observed it.
func (presenter) Describe(e admin.Event, seenBy []string) string {
	subject := strings.Join(textfmt.NonEmpty(e.Route, e.Peer, e.Context), " ")
	what, detail, author := history.Describe(&e)
	if len(seenBy) > 0 {
		author = "seen by " + strings.Join(seenBy, ", ")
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
	more := func(indent string, n int) {
		if n > 0 {
			line("%sand %d more", indent, n)
		}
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
			precedents("Before the start:", e.BeforeStart)
			precedents("Before the end:", e.BeforeEnd)
		}
		more("  ", a.OmittedEpisodes)
	}
	more("", r.OmittedApplications)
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
