package result

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// What several packages say.
const (
	NowOpen  = "open now (restriction lost): " // about an area that is less closed than before
	OwnPages = "httpd's status pages, such as server-status, are no longer available: use quorate status, quorate workers and the metrics instead"
)

// The layout of the report, in columns.
const (
	ReportWidth = 120
	widest      = 44 // a longer location or directive does not widen its column
)

// Report returns the report as text. Directives that widen access come first, then the other manual steps, and equal
// remarks share an entry. With all set there is an entry for each directive, including those of kind Needless, in the
// order of Items, followed by the hints. An entry that does not fit continues on indented lines.
func (r *Result) Report(all bool) string {
	var b strings.Builder
	if all {
		writeRows(&b, single(r.Items))
		writeRemarks(&b, "warning: ", r.Warnings)
		writeRemarks(&b, "hint: ", r.Hints)
	} else {
		rows := grouped(r.Items)
		left := slices.IndexFunc(rows, func(row row) bool { return row.Kind != Manual })
		if left < 0 {
			left = len(rows)
		}
		writeRows(&b, rows[:left])
		others := slices.DeleteFunc(slices.Clone(r.Warnings), open.MatchString)
		writeRemarks(&b, "warning: ", slices.DeleteFunc(slices.Clone(r.Warnings), func(w string) bool { return !open.MatchString(w) }))
		writeRemarks(&b, "warning: ", others)
		writeRows(&b, rows[left:])
		if len(r.Hints) > 0 {
			b.WriteString("Use --verbose to also show hints about defaults and the directives that are not needed.\n")
		}
	}
	fmt.Fprintf(&b, "%d converted, %d to review manually, %d not needed\n", r.Count(Copied, Converted), r.Count(Manual), r.Count(Needless))
	return b.String()
}

// open matches warnings about who may come in.
var open = regexp.MustCompile(`(?i)any address|not verified|networks`)

func writeRemarks(b *strings.Builder, label string, all []string) {
	for _, remark := range all {
		writeWrapped(b, label, remark)
	}
}

// word matches what a line break must not split: a command in backquotes, or a run without spaces.
var word = regexp.MustCompile("(?:`[^`]*`|\\S)+")

// writeWrapped writes text after a label, in lines of at most ReportWidth columns. Only a word that is longer than a
// whole line is split.
func writeWrapped(b *strings.Builder, label, text string) {
	const indent = "       "
	line, space := label, ""
	for _, w := range word.FindAllString(text, -1) {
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

// row is a line of the report.
type row struct {
	Item
	more int // further directives with the same remark
}

func single(items []Item) []row {
	rows := make([]row, len(items))
	for i, item := range items {
		rows[i].Item = item
	}
	return rows
}

// grouped joins equal remarks, and puts first what matters. Each place about access that is left to do has a line of its own.
func grouped(items []Item) []row {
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
		if i.Kind == Manual && access.MatchString(i.Directive+" "+i.Path) {
			is.value = i.Value
		}
		if n, again := at[is]; again && !i.widens() {
			rows[n].more++
			continue
		}
		at[is] = len(rows)
		rows = append(rows, row{Item: i})
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.weight(), b.weight()) })
	return rows
}

// access matches what decides who may come in.
var access = regexp.MustCompile(`(?i)^(require|allow|deny|order|satisfy|auth|limit(except)?\b|location|sslverify|sslca|include|remoteip)|predicate|allow|client_|verify-client|tokens_file`)

// weight is the place of a line in the report: the lowest come first.
func (r row) weight() int {
	switch {
	case r.widens():
		return -1
	case r.Kind == Manual && access.MatchString(r.Directive+" "+r.Path):
		return 0
	case r.Kind == Manual && r.Path != "": // users or workers notice it
		return 1
	case r.Kind == Manual:
		return 2
	}
	return 3
}

func writeRows(b *strings.Builder, rows []row) {
	where, what := 0, 0
	for _, r := range rows {
		if n := width(Place(r.Item)); n <= widest {
			where = max(where, n)
		}
		if n := width(r.said()); n <= widest {
			what = max(what, n)
		}
	}
	for _, r := range rows {
		label := fmt.Sprintf("%-*s  %c  ", where, Place(r.Item), r.Kind)
		if line := fmt.Sprintf("%s%-*s -> %s", label, what, r.said(), became(r.Item)); width(line) <= ReportWidth {
			b.WriteString(line + "\n")
			continue
		}
		writeWrapped(b, label, r.said())
		writeWrapped(b, "    -> ", became(r.Item))
	}
}

// Place is where an item was written: FILE:LINE.
func Place(i Item) string { return fmt.Sprintf("%s:%d", i.File, i.Line) }

// said is the directive as it was written. Bytes that would break the line become question marks.
func (r row) said() string {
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

func became(i Item) string {
	is := i.Path
	switch {
	case is != "":
	case i.Kind == Manual:
		is = "no equivalent"
	case i.Kind == Needless:
		is = "not needed"
	default:
		return i.Note
	}
	if i.Note != "" {
		is += ": " + i.Note
	}
	return is
}
