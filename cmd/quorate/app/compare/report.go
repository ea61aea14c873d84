package compare

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/textfmt"
)

// A Report is the result of a comparison. Its strings contain no control characters.
type Report struct {
	Requests  int        `json:"requests"`
	Remaining int        `json:"remaining"` // further requests, not compared because a proxy became unreachable
	Different int        `json:"different"`
	Varying   int        `json:"varying"`           // requests whose differences a repetition did not confirm
	Intended  int        `json:"intended"`          // requests for httpd's own pages, which quorate does not serve
	Failed    int        `json:"failed"`            // requests without a response, or with the same gateway error, from both proxies
	Failure   string     `json:"failure,omitempty"` // the last of those, with the error
	Sampled   bool       `json:"sampled"`           // there were more distinct requests than were sent
	Log       *LogCounts `json:"log,omitempty"`
	Groups    []*Group   `json:"groups"`

	Contexts      int    `json:"contexts,omitempty"`       // registered contexts, each requested under every host
	ContextsError string `json:"contexts_error,omitempty"` // why those are unknown, which makes the comparison incomplete

	index map[string]*Group
}

// A Group holds the requests that differ in the same way and match the same rules.
type Group struct {
	Kind     string    `json:"kind"`
	Header   string    `json:"header,omitempty"`
	Count    int       `json:"count"`
	Rules    []Rule    `json:"rules"`    // null if the new proxy's configuration is unknown
	Examples []Example `json:"examples"` // the first maxExamples requests
}

// An Example is a request with the values that differ. The value of an absent header is "".
type Example struct {
	Request
	Old   string `json:"old"`
	New   string `json:"new"`
	Error string `json:"error,omitempty"` // why one of the proxies did not respond
}

// A Rule is a rule or a setting of the new proxy that applies to a request.
type Rule struct {
	Key    string `json:"key"`              // such as shared.rules[2]
	Detail string `json:"detail"`           // as in `quorate why`
	Source string `json:"source,omitempty"` // the comment above the rule
}

const maxExamples, maxPrintedExamples = 20, 3

func (rep *Report) add(r Request, found []difference, rules []Rule, err error) {
	rep.Different++
	for _, d := range found {
		key := d.kind + " " + d.header
		switch d.header { // other values can depend on the request
		case "":
			key += d.old[:min(3, len(d.old))] + " " + d.new[:min(3, len(d.new))]
		case "Content-Type":
			key += d.old + " " + d.new
		}
		for _, rule := range rules {
			key += " " + rule.Key
		}
		g := rep.index[key]
		if g == nil {
			g = &Group{Kind: d.kind, Header: d.header, Rules: rules}
			rep.index[key], rep.Groups = g, append(rep.Groups, g)
		}
		if g.Count++; g.Count <= maxExamples {
			e := Example{Request: r, Old: textfmt.Plain(d.old), New: textfmt.Plain(d.new)}
			if err != nil {
				e.Error = textfmt.Plain(err.Error())
			}
			g.Examples = append(g.Examples, e)
		}
	}
}

func (g *Group) rank() int {
	return slices.IndexFunc(kinds, func(k [2]string) bool { return k[0] == g.Kind })
}

func (rep *Report) sort() {
	slices.SortStableFunc(rep.Groups, func(a, b *Group) int {
		return cmp.Or(a.rank()-b.rank(), b.Count-a.Count, cmp.Compare(a.Header, b.Header))
	})
}

// Print writes the groups and a summary as text.
func (rep *Report) Print(w io.Writer, colour textfmt.Colour) {
	requests := func(n int) string { return textfmt.Plural(n, "request", "requests") }
	for _, g := range rep.Groups {
		title, paint := kinds[g.rank()][1], colour.Yellow
		switch g.Kind {
		case deniedNowServed:
			paint = colour.Red
		case securityHeader, cachingHeader:
			title += " " + g.Header
		case intermittent:
			title += " " + cmp.Or(g.Header, "status")
		}
		fmt.Fprintf(w, "%s: %s\n", paint(title), requests(g.Count))
		shown := g.Examples[:min(len(g.Examples), maxPrintedExamples)]
		for i, e := range shown {
			fmt.Fprintf(w, "  %s %s%s\n", e.Method, e.Host, e.Target)
			if i == len(shown)-1 || shown[i+1].Old != e.Old || shown[i+1].New != e.New {
				fmt.Fprintf(w, "    old: %s\n    new: %s\n", cmp.Or(e.Old, "(absent)"), cmp.Or(e.New, "(absent)"))
			}
			if e.Error != "" {
				fmt.Fprintf(w, "    error: %s\n", e.Error)
			}
		}
		if g.Rules != nil && len(g.Rules) == 0 {
			fmt.Fprintln(w, "  no rule matches")
		}
		for _, rule := range g.Rules {
			fmt.Fprintf(w, "  %s\n", strings.Join(textfmt.NonEmpty(rule.Detail, rule.Source), "\n    from "))
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintf(w, "%s: %d with differences.\n", requests(rep.Requests), rep.Different)
	if rep.Remaining > 0 {
		fmt.Fprintf(w, "The comparison is incomplete: %s not compared.\n", requests(rep.Remaining))
	}
	if rep.ContextsError != "" {
		fmt.Fprintln(w, "The comparison is incomplete: the registered contexts are unknown.")
	} else if rep.Contexts > 0 {
		fmt.Fprintf(w, "The requests include %s under every host.\n", textfmt.Plural(rep.Contexts, "registered context", "registered contexts"))
	}
	if rep.Varying > 0 {
		fmt.Fprintf(w, "Ignored %s whose responses differ only in values that vary.\n", requests(rep.Varying))
	}
	if rep.Intended > 0 {
		fmt.Fprintf(w, "Ignored %s for httpd's status pages, default aliases and .ht files, which quorate does not serve.\n", requests(rep.Intended))
	}
	if rep.Failed > 0 {
		fmt.Fprintf(w, "Both proxies failed for %s, such as %s\n", requests(rep.Failed), rep.Failure)
	}
	if l := rep.Log; l != nil {
		fmt.Fprintf(w, "Access log: %s, %d unreadable, %d neither GET nor HEAD.\n", textfmt.Plural(l.Lines, "line", "lines"), l.Unreadable, l.OtherMethods)
	}
	if rep.Sampled {
		fmt.Fprintln(w, "The requests are a sample. Raise --max-requests to send more.")
	}
}
