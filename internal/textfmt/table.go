package textfmt

import (
	"fmt"
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// A Table prints rows in columns separated by two spaces.
//
// A long table can be printed incrementally. The first Print writes the header row, and each Print
// writes the rows added since the previous one. Columns never shrink.
type Table struct {
	Head  []string
	Right map[string]bool // headers of the right-aligned columns
	// Width is the terminal width, or 0 for no limit. If the last cell of a row does not fit, it is
	// printed below the row.
	Width int

	rows      [][]string   // rows not printed yet; a row with a single cell is a note
	unwrapped map[int]bool // indexes of rows added by Command
	width     []int        // width of each column; nil before the first Print
}

// maxNameWidth is the maximum displayed width of a name. JSON output contains the full name.
const maxNameWidth = 64

// Short sanitizes name like Plain and truncates it if it is very long.
func Short(name string) string {
	if len(name) <= maxNameWidth && isPrintableASCII(name) {
		return name
	}
	return ansi.Truncate(Plain(name), maxNameWidth, "…")
}

// widthOf returns the number of columns that s takes. It avoids the slow search for grapheme clusters if it can.
func widthOf(s string) int {
	if isPrintableASCII(s) {
		return len(s)
	}
	return ansi.StringWidth(s)
}

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// Add adds a row with one cell per column. Long cells are truncated, because they would widen every
// row. The last cell affects no other row and is kept whole.
func (t *Table) Add(cells ...string) {
	for i, c := range cells[:len(cells)-1] {
		cells[i] = Short(c)
	}
	last := len(cells) - 1
	cells[last] = Plain(cells[last])
	t.rows = append(t.rows, cells)
}

// Note adds a line below the last row. It is wrapped and has no influence on the columns.
func (t *Table) Note(text string) { t.rows = append(t.rows, []string{text}) }

// Command adds a line below the last row with a label and a command to copy. It is not wrapped.
func (t *Table) Command(label string, c CommandLine) {
	if t.unwrapped == nil {
		t.unwrapped = map[int]bool{}
	}
	t.unwrapped[len(t.rows)] = true
	t.Note(label + ": " + c.String())
}

// Len returns the number of rows and notes that the next Print will write.
func (t *Table) Len() int { return len(t.rows) }

// Print writes what was added since the last Print. Cells are data, so a Stream edits only the notes.
func (t *Table) Print(w io.Writer) {
	first := 0 // index of the first row after the header
	if t.width == nil {
		first = 1
		t.width = make([]int, len(t.Head))
		t.rows = append([][]string{t.Head}, t.rows...)
	}
	for _, r := range t.rows {
		if len(r) == len(t.Head) {
			for i, c := range r {
				t.width[i] = max(t.width[i], widthOf(c))
			}
		}
	}
	before := 0 // total width of all columns except the last
	for _, width := range t.width[:len(t.width)-1] {
		before += width + 2
	}
	for n, r := range t.rows {
		if t.unwrapped[n-first] {
			fmt.Fprintln(w, noteIndent+r[0])
			continue
		}
		if len(r) != len(t.Head) {
			printNote(w, r[0], 72)
			continue
		}
		last, below := len(r)-1, ""
		if t.Width > 0 && before+widthOf(r[last]) > t.Width {
			below, r[last] = r[last], ""
		}
		var b strings.Builder
		for i, c := range r {
			pad := strings.Repeat(" ", t.width[i]-widthOf(c))
			if t.Right[t.Head[i]] {
				c = pad + c
			} else {
				c += pad
			}
			b.WriteString(c)
			if i < len(r)-1 {
				b.WriteString("  ")
			}
		}
		fmt.Fprintln(Unedited(w), strings.TrimRight(b.String(), " "))
		if below != "" {
			printNote(Unedited(w), below, max(32, t.Width-8))
		}
	}
	t.rows, t.unwrapped = nil, nil
}

const noteIndent = "        "

// printNote prints a text below a row, in lines of at most width columns. It uses a single Write, so that
// a Stream receives whole quotations.
func printNote(w io.Writer, text string, width int) {
	fmt.Fprintln(w, noteIndent+strings.Join(Wrap(text, width), "\n"+noteIndent))
}

// Colour specifies whether status words are printed in colour. Each word must also be
// understandable without its colour.
type Colour bool

const (
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	normal = "\x1b[0m"
)

func (c Colour) Green(s string) string { return c.paint(green, s) }

func (c Colour) Yellow(s string) string { return c.paint(yellow, s) }

func (c Colour) Red(s string) string { return c.paint(red, s) }

func (c Colour) paint(code, s string) string {
	if !c {
		return s
	}
	return code + s + normal
}
