package report

import (
	_ "embed"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/base/webstyle"
	"github.com/quorate/quorate/jepsen-lite/check"
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.css
	pageCSS string

	pageTemplate = template.Must(template.New("page").Parse(pageHTML))
)

// view is what page.html shows.
type view struct {
	*Report
	Style      template.CSS
	Head, Lead string   // the verdict in plain words
	Reasons    []judged // checks that did not hold
	Facts      []fact
	Rows       []row
	Ticks      []tick
	Steps      int
	Said       []string // what the page says of each step
	First      int      // the step that it begins with
	Judged     []judged
}

type fact struct{ Name, Text string }

// judged is a check with its verdict.
type judged struct {
	check.Verdict
	Class, Text string
	More        int // findings that are not shown
}

const mostFindings = 10

// HTML writes the page.
func (p *Report) HTML(w io.Writer) error {
	v := view{Report: p, Style: template.CSS(webstyle.Pages + pageCSS), Facts: p.facts(), Rows: p.rows(), Ticks: p.Line.ticks(), Steps: p.Line.steps(), Said: p.said()}
	for _, c := range p.Checks {
		j := judged{Verdict: c, Class: class(c.Result)}
		for _, known := range check.Checks {
			if known.Name == c.Check {
				j.Text = known.Text
			}
		}
		j.More = max(0, len(c.Findings)-mostFindings)
		j.Findings = c.Findings[:len(c.Findings)-j.More]
		v.Judged = append(v.Judged, j)
		if c.Result == p.Verdict && c.Result != check.Held {
			v.Reasons = append(v.Reasons, j)
		}
	}
	slices.SortStableFunc(v.Judged, func(a, b judged) int { return rank(a.Result) - rank(b.Result) })
	v.Head, v.Lead = p.words(len(v.Reasons))
	if len(p.Windows) > 0 {
		v.First = p.Line.step(p.Windows[0].From)
	}
	return pageTemplate.Execute(w, v)
}

func class(r check.Result) string { return strings.ReplaceAll(string(r), " ", "-") }

// rank brings the worst to the top.
func rank(r check.Result) int {
	return slices.Index([]check.Result{check.Violated, check.Inconclusive, check.Held, check.LeftOut}, r)
}

// words are the verdict for somebody who knows nothing of the checks.
func (p *Report) words(reasons int) (head, lead string) {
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

func (p *Report) facts() []fact {
	list := []fact{
		{"Seed", strconv.FormatUint(p.Seed, 10)},
		{"Version", p.Version},
		{"Started", p.Line.Began.UTC().Format("2006-01-02 15:04:05") + " UTC"},
		{"Duration", textfmt.Duration(p.Line.Lasted)},
		{"Replicas", strconv.Itoa(p.Replicas)},
	}
	for _, f := range p.LeftOut {
		list = append(list, fact{"Skipped fault", f})
	}
	return slices.DeleteFunc(list, func(f fact) bool { return f.Text == "" })
}

// said tells in words what the time line shows of each step.
func (p *Report) said() (list []string) {
	l := &p.Line
	series := func(name string, s *Series, i int) string {
		words := plural(s.OK[i], name)
		if s.OK[i] > 0 {
			words += " (median " + brief(s.Median[i]) + ", p99 " + brief(s.Most[i]) + ")"
		}
		if s.Failed[i] > 0 {
			words += ", " + number(s.Failed[i]) + " failed"
		}
		if s.Excused[i] > 0 {
			words += ", " + number(s.Excused[i]) + " excused by a fault"
		}
		return words
	}
	for i := range l.steps() {
		from := time.Duration(i) * l.Step
		faults, leader := l.during(Span{from, from + l.Step})
		if leader == "" {
			leader = "none"
		}
		if len(faults) > 5 {
			faults = append(faults[:5], "and more")
		}
		words := []string{l.Began.Add(from).UTC().Format("15:04:05"), "leader: " + leader, strings.Join(faults, ", "), series("message", &l.Messages, i), series("request", &l.Requests, i)}
		list = append(list, strings.Join(textfmt.NonEmpty(words...), " · "))
	}
	return list
}

// brief prints a short time as people say it.
func brief(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return short(d.Seconds()*1000) + " ms"
	case d < time.Second:
		return strconv.Itoa(int(d.Milliseconds())) + " ms"
	}
	return short(d.Seconds()) + " s"
}

// number separates thousands: 50,211.
func number(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// plural is for nouns that get an s.
func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

// Clock is for the events of a window.
func (e Event) Clock() string { return e.At.UTC().Format("15:04:05.000") }

// Lasted is empty for what has no length.
func (e Event) Lasted() string {
	if e.Took == 0 {
		return ""
	}
	return brief(e.Took)
}
