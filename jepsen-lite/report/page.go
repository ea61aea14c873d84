package report

import (
	"cmp"
	_ "embed"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/webstyle"
	"github.com/quorate/quorate/jepsen-lite/check"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.css
	pageCSS string

	pageTemplate = template.Must(template.New("page").Parse(pageHTML))
)

// pageData is the input of the template page.html.
type pageData struct {
	*Report
	Style      template.CSS
	Head, Lead string        // headline and summary of the verdict
	Reasons    []checkResult // the checks that caused a violation or an inconclusive verdict
	Facts      []fact
	Rows       []row
	Ticks      []tick
	Steps      int
	Said       []string // description of each timeline step
	First      int      // the initially selected step
	Judged     []checkResult
}

type fact struct{ Name, Text string }

// checkResult is a check and its verdict, prepared for display.
type checkResult struct {
	check.Verdict
	Class, Text string
	More        int // number of omitted findings
}

const maxFindings = 10

// HTML writes the report as an HTML page.
func (p *Report) HTML(w io.Writer) error {
	v := pageData{Report: p, Style: template.CSS(webstyle.Pages + pageCSS), Facts: p.runFacts(), Rows: p.timelineRows(), Ticks: p.Line.timeTicks(), Steps: p.Line.stepCount(), Said: p.describeSteps()}
	for _, c := range p.Checks {
		j := checkResult{Verdict: c, Class: cssClass(c.Result)}
		for _, known := range check.Checks {
			if known.Name == c.Check {
				j.Text = known.Text
			}
		}
		j.More = max(0, len(c.Findings)-maxFindings)
		j.Findings = c.Findings[:len(c.Findings)-j.More]
		v.Judged = append(v.Judged, j)
		if c.Result == p.Verdict && c.Result != check.Held {
			v.Reasons = append(v.Reasons, j)
		}
	}
	slices.SortStableFunc(v.Judged, func(a, b checkResult) int { return displayRank(a.Result) - displayRank(b.Result) })
	v.Head, v.Lead = p.summarize(len(v.Reasons))
	if len(p.Windows) > 0 {
		v.First = p.Line.stepAt(p.Windows[0].From)
	}
	return pageTemplate.Execute(w, v)
}

func cssClass(r check.Result) string { return strings.ReplaceAll(string(r), " ", "-") }

// displayRank orders results from worst to best.
func displayRank(r check.Result) int {
	return slices.Index([]check.Result{check.Violated, check.Inconclusive, check.Held, check.LeftOut}, r)
}

// summarize returns a headline and a summary for readers who do not know the checks.
func (p *Report) summarize(reasons int) (head, lead string) {
	c := p.Counts
	hit := "no faults"
	if c.Faults > 0 {
		hit = plural(c.Faults, "fault") + " of " + plural(c.Kinds, "type")
	}
	happened := "The run injected " + hit + ", with " +
		plural(c.Messages, "acknowledged MCMP message") + " and " + plural(c.Requests, "successful request") + "."
	switch p.Verdict {
	case check.Held:
		return "All checks held", happened + " No violations were found."
	case check.Violated:
		return plural(reasons, "violated guarantee"), happened
	}
	return "Inconclusive run", "Some checks could not reach a verdict, for the reasons below. A longer run may help."
}

func (p *Report) runFacts() []fact {
	list := []fact{
		{"Seed", strconv.FormatUint(p.Seed, 10)},
		{"Features", cmp.Or(strings.Join(p.Features, ", "), "none")},
		{"Version", p.Version},
		{"Started", p.Line.Began.UTC().Format("2006-01-02 15:04:05") + " UTC"},
		{"Duration", textfmt.Duration(p.Line.Lasted)},
		{"Replicas", strconv.Itoa(p.Replicas)},
	}
	for _, f := range p.LeftOut {
		list = append(list, fact{"Skipped", f})
	}
	return slices.DeleteFunc(list, func(f fact) bool { return f.Text == "" })
}

// describeSteps returns a text description of each timeline step.
func (p *Report) describeSteps() (list []string) {
	l := &p.Line
	series := func(name string, s *Series, i int) string {
		words := plural(s.OK[i], name)
		if s.OK[i] > 0 {
			words += " (median " + formatLatency(s.Median[i]) + ", p99 " + formatLatency(s.Most[i]) + ")"
		}
		if s.Failed[i] > 0 {
			words += ", " + formatCount(s.Failed[i]) + " failed"
		}
		if s.Excused[i] > 0 {
			words += ", " + formatCount(s.Excused[i]) + " excused by a fault"
		}
		return words
	}
	for i := range l.stepCount() {
		from := time.Duration(i) * l.Step
		faults, leader := l.during(Span{from, from + l.Step})
		leader = cmp.Or(leader, "none")
		if len(faults) > 5 {
			faults = append(faults[:5], "and more")
		}
		words := []string{l.Began.Add(from).UTC().Format("15:04:05"), "leader: " + leader, strings.Join(faults, ", "), series("message", &l.Messages, i), series("request", &l.Requests, i)}
		list = append(list, strings.Join(textfmt.NonEmpty(words...), " · "))
	}
	return list
}

// formatLatency formats a short duration in milliseconds or seconds.
func formatLatency(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return formatFloat(d.Seconds()*1000) + " ms"
	case d < time.Second:
		return strconv.Itoa(int(d.Milliseconds())) + " ms"
	}
	return formatFloat(d.Seconds()) + " s"
}

// formatCount formats n with thousands separators, as in 50,211.
func formatCount(n int) string { return textfmt.GroupDigits(strconv.Itoa(n)) }

// plural formats a count and a noun whose plural ends in "s".
func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return formatCount(n) + " " + noun
}

// Clock returns the event's time of day in UTC.
func (e Event) Clock() string { return e.At.UTC().Format("15:04:05.000") }

// Lasted returns the event's formatted duration, or "" for an instantaneous event.
func (e Event) Lasted() string {
	if e.Took == 0 {
		return ""
	}
	return formatLatency(e.Took)
}
