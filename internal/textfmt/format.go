// Package textfmt formats human-readable terminal output, such as durations, sizes and tables.
//
// Each kind of value has one function, so that all commands and the log format it consistently.
// Machine-readable output uses JSON with plain numbers instead.
package textfmt

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"golang.org/x/term"
)

// Duration formats d with at most its two largest units: 38ms, 14s, 3m12s, 6d2h.
func Duration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return "0s"
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return formatTwoUnits(int(d.Minutes()), "m", int(d.Seconds())%60, "s")
	case d < 24*time.Hour:
		return formatTwoUnits(int(d.Hours()), "h", int(d.Minutes())%60, "m")
	}
	return formatTwoUnits(int(d.Hours())/24, "d", int(d.Hours())%24, "h")
}

func formatTwoUnits(a int, unit string, b int, unit2 string) string {
	if b == 0 {
		return strconv.Itoa(a) + unit
	}
	return strconv.Itoa(a) + unit + strconv.Itoa(b) + unit2
}

// Size formats a number of bytes: 512 B, 14.2 KiB, 41.0 MiB.
func Size(n int64) string {
	if n < 1024 {
		return strconv.FormatInt(n, 10) + " B"
	}
	v, unit := float64(n)/1024, 0
	for ; v >= 1024 && unit < 3; unit++ {
		v /= 1024
	}
	return fmt.Sprintf("%.1f %ciB", v, "KMGT"[unit])
}

// Seconds formats d in seconds with one decimal: 1.9s.
func Seconds(d time.Duration) string { return fmt.Sprintf("%.1fs", d.Seconds()) }

// unbreakable matches the text that Wrap never splits: a word, a whole command between
// backticks, or a quorate command with the words that introduce it.
var unbreakable = regexp.MustCompile(`To [a-z ]+: quorate .*|(?:[Rr]un|with) quorate \S+(?: [a-z]\S*)?|` +
	"(?:`(?:'[^']*'|\\\\.|[^`'\\\\])*`|\\S)+")

// Wrap breaks text at spaces into lines of at most width columns. A longer word has a line of its own. A command
// between backticks counts as one word, so that it can be copied.
func Wrap(text string, width int) []string {
	var lines []string
	line := ""
	for _, word := range unbreakable.FindAllString(text, -1) {
		if line != "" && ansi.StringWidth(line)+1+ansi.StringWidth(word) > width {
			lines = append(lines, line)
			line = ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	return append(lines, line)
}

// Natural compares two names in natural sort order, in which app-2 precedes app-10.
func Natural(a, b string) int {
	for a != "" && b != "" {
		da, db := countLeadingDigits(a), countLeadingDigits(b)
		if da > 0 && db > 0 {
			na, nb := strings.TrimLeft(a[:da], "0"), strings.TrimLeft(b[:db], "0")
			if len(na) != len(nb) {
				return len(na) - len(nb)
			}
			if na != nb {
				return strings.Compare(na, nb)
			}
			a, b = a[da:], b[db:]
			continue
		}
		if a[0] != b[0] {
			return int(a[0]) - int(b[0])
		}
		a, b = a[1:], b[1:]
	}
	return len(a) - len(b)
}

func countLeadingDigits(s string) int {
	n := 0
	for n < len(s) && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	return n
}

// Plural formats a count with its noun: 1 worker, 3 workers.
func Plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return strconv.Itoa(n) + " " + many
}

// CommaList returns the value of a flag that takes a list.
func CommaList[T any](list []T) string {
	var texts []string
	for _, v := range list {
		texts = append(texts, fmt.Sprint(v))
	}
	return strings.Join(texts, ",")
}

// NonEmpty returns the words that are not empty.
func NonEmpty(words ...string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return w == "" })
}

// ShortID returns a prefix of id that is long enough to distinguish the replicas of a cluster.
func ShortID(id string) string { return id[:min(8, len(id))] }

// YesNo returns "yes" or "no".
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Dash returns s, or "-" if s is empty, for use in a table cell.
func Dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// IsTerminal reports whether stream is a terminal.
func IsTerminal(stream any) bool {
	f, ok := File(stream)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Fold wraps text to the width of the terminal w and indents the continuation lines. If w is not a
// terminal, the text stays on one line so that scripts can search it.
func Fold(w io.Writer, text, indent string) string {
	if width := Columns(w); width > 0 {
		return strings.Join(Wrap(text, max(40, min(width, 80)-len(indent))), "\n"+indent)
	}
	return text
}

// Time formats t with its time zone: 2026-11-24 21:12:06 UTC.
func Time(t time.Time, zone *time.Location) string {
	return t.In(zone).Format("2006-01-02 15:04:05 MST")
}

// Some formats a list of names, abbreviated after the given limit: "/a, /b and 48 more".
func Some(names []string, limit int) string {
	if len(names) <= limit+1 { // printing one extra name is as short as "and 1 more"
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// Alternatives joins one or more words: "a, b or c".
func Alternatives(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}

// MayFail formats the failure tolerance: how many voters can fail before the quorum is lost.
func MayFail(n int) string { return fmt.Sprintf("failure tolerance %d", n) }

// ErrorText returns the message of err, or "" if err is nil.
func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// GroupDigits inserts thousands separators into a decimal number.
func GroupDigits(number string) string {
	integer, _, _ := strings.Cut(number, ".")
	for i := len(integer) - 3; i > 0 && number[i-1] != '-'; i -= 3 {
		number = number[:i] + "," + number[i:]
	}
	return number
}

// AndMore lists names, and counts those that were omitted.
func AndMore(first []string, more int) string {
	text := strings.Join(first, ", ")
	if more > 0 {
		text += " and " + strconv.Itoa(more) + " more"
	}
	return text
}

// Expiry returns a phrase such as "expires in 3d" or "expired 2h ago".
func Expiry(end, now time.Time) string {
	if end.Before(now) {
		return "expired " + Duration(now.Sub(end)) + " ago"
	}
	return "expires in " + Duration(end.Sub(now))
}
