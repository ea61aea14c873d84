package result

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/textfmt"
)

// Report texts that several packages use.
const (
	RestrictionLost    = "open now (restriction lost): " // prefix of a note about access that is now less restricted
	RestrictionClosed  = "closed now: "                  // prefix of a note about requests that are denied until the manual step is done
	StatusPagesRemoved = "httpd's status pages, such as server-status, are no longer available, and their paths receive 404: use quorate status, quorate workers and the metrics instead"
)

// accessLabels start the notes of a finished conversion.
var accessLabels = map[Access]string{Opened: RestrictionLost, Closed: RestrictionClosed}

// The layout of the report, in columns.
const (
	ReportWidth    = 120
	maxColumnWidth = 44 // longer locations and directives are ignored when sizing a column
)

// Report returns the report as text. Directives that widen access come first, then the other manual
// steps, and directives with the same note share an entry. If the all argument is true, the report
// is verbose: it has an entry for each directive, including those of kind Needless, in the order of
// Items, followed by the hints. An entry that does not fit continues on indented lines.
func (r *Result) Report(all bool) string {
	var b strings.Builder
	if all {
		var rows []row
		for _, item := range r.Items {
			rows = append(rows, row{Item: item})
		}
		writeRows(&b, rows)
		writeRemarks(&b, "warning: ", r.Warnings)
		writeRemarks(&b, "hint: ", r.Hints)
	} else {
		rows := groupedRows(r.Items)
		left := sort.Search(len(rows), func(i int) bool { return rows[i].Kind != Manual })
		writeRows(&b, rows[:left])
		writeRemarks(&b, "warning: ", r.Warnings)
		writeRows(&b, rows[left:])
		if len(r.Hints) > 0 {
			b.WriteString("Use --verbose to also show hints about defaults and the directives that are not needed.\n")
		}
	}
	fmt.Fprintf(&b, "%d converted, %d to review manually, %d not needed\n", r.Count(Copied, Converted), r.Count(Manual), r.Count(Needless))
	return b.String()
}

func writeRemarks(b *strings.Builder, label string, all []string) {
	for _, remark := range all {
		writeWrapped(b, label, remark)
	}
}

// unbreakable matches text that must stay on one line: a word, or a command in backquotes.
var unbreakable = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// writeWrapped writes text after a label, in lines of at most ReportWidth columns. Only a word that is longer than a
// whole line is split.
func writeWrapped(b *strings.Builder, label, text string) {
	const indent = "       "
	line, space := label, ""
	for _, w := range unbreakable.FindAllString(text, -1) {
		if width(line+space+w) > ReportWidth {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line, space = indent, ""
		}
		const room = ReportWidth - len(indent)
		rest := []rune(w)
		for ; len(rest) > room; rest = rest[room:] {
			b.WriteString(indent + string(rest[:room]) + "\n")
		}
		line, space = line+space+string(rest), " "
	}
	b.WriteString(line + "\n")
}

func width(s string) int { return utf8.RuneCountInString(s) }

// row is an entry of the report.
type row struct {
	Item
	more int // number of further directives with the same note
}

// groupedRows merges items that have the same note and sorts the rows by importance. Manual steps
// about access control are merged only if their values are equal, and lost restrictions are never
// merged.
func groupedRows(items []Item) []row {
	type remark struct {
		directive, path, note, value string
		kind                         Kind
	}
	at := map[remark]int{}
	var rows []row
	for _, i := range items {
		if i.Kind == Needless {
			continue
		}
		is := remark{directive: strings.ToLower(i.Directive), path: i.Path, note: i.Note, kind: i.Kind}
		if i.Kind == Manual && accessDirective.MatchString(i.Directive+" "+i.Path) {
			is.value = i.Value
		}
		if n, again := at[is]; again && i.Access != Opened {
			rows[n].more++
			continue
		}
		at[is] = len(rows)
		rows = append(rows, row{Item: i})
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.sortRank(), b.sortRank()) })
	return rows
}

// accessDirective matches the directives and keys that control access.
var accessDirective = regexp.MustCompile(`(?i)^(require|allow|deny|order|satisfy|auth|limit(except)?\b|location|sslverify|sslca|include|remoteip)|predicate|allow|client_|verify-client|tokens_file`)

// sortRank returns the rank of a row in the report. Lower ranks come first.
func (r row) sortRank() int {
	switch {
	case r.rank() < 0:
		return r.rank()
	case r.Kind == Manual && accessDirective.MatchString(r.Directive+" "+r.Path):
		return 0
	case r.Kind == Manual && r.Path != "": // a step that has a configuration key affects clients or workers
		return 1
	case r.Kind == Manual:
		return 2
	}
	return 3
}

func writeRows(b *strings.Builder, rows []row) {
	where, what := 0, 0
	for _, r := range rows {
		if n := width(Location(r.Item)); n <= maxColumnWidth {
			where = max(where, n)
		}
		if n := width(r.directiveText()); n <= maxColumnWidth {
			what = max(what, n)
		}
	}
	for _, r := range rows {
		label := fmt.Sprintf("%-*s  %c  ", where, Location(r.Item), r.Kind)
		if line := fmt.Sprintf("%s%-*s -> %s", label, what, r.directiveText(), outcomeText(r.Item)); width(line) <= ReportWidth {
			b.WriteString(line + "\n")
			continue
		}
		writeWrapped(b, label, r.directiveText())
		writeWrapped(b, "    -> ", outcomeText(r.Item))
	}
}

// Location returns the FILE:LINE of an item.
func Location(i Item) string { return fmt.Sprintf("%s:%d", i.File, i.Line) }

// directiveText returns the directive as it was written, with control characters replaced by
// question marks.
func (r row) directiveText() string {
	s := strings.TrimSpace(r.Directive + " " + r.Value)
	if r.more > 0 {
		s += fmt.Sprintf(" (and %d more)", r.more)
	}
	return strings.Map(func(c rune) rune {
		if c < ' ' || c == 0x7f {
			return '?'
		}
		return c
	}, s)
}

func outcomeText(i Item) string {
	target := cmp.Or(i.Path, map[Kind]string{Manual: "no equivalent", Needless: "not needed"}[i.Kind])
	return strings.Join(textfmt.NonEmpty(target, i.Note), ": ")
}
