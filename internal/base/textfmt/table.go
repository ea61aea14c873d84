package textfmt

import (
	"fmt"
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Table prints rows in columns, two blanks apart.
//
// A long table can be printed piece by piece. The first Print writes the head, and each Print
// writes the rows added since the one before. A column never becomes narrower again.
type Table struct {
	Head  []string
	Right map[string]bool // heads of the columns that are aligned to the right
	Width int             // of the terminal: a last cell that does not fit stands below its row; 0: all fit

	rows      [][]string   // not printed yet; a row of one cell is a note
	unwrapped map[int]bool // indexes of rows added by Command
	width     []int        // nil before the first Print
}

// widest is how many columns a name may take. JSON has the whole name.
const widest = 64

// Short is Plain for a name, and cuts one that would make a line very long.
func Short(name string) string { return ansi.Truncate(Plain(name), widest, "…") }

// Add adds a row with a cell for each head. Long cells are cut, because they would make all rows as long. The
// last one is not: it does not.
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

// Len is the number of rows and notes that the next Print writes.
func (t *Table) Len() int { return len(t.rows) }

// Print writes what was added since the last Print.
func (t *Table) Print(w io.Writer) {
	first := 0 // index of the first row below the head
	if t.width == nil {
		first = 1
		t.width = make([]int, len(t.Head))
		t.rows = append([][]string{t.Head}, t.rows...)
	}
	for _, r := range t.rows {
		if len(r) == len(t.Head) {
			for i, c := range r {
				t.width[i] = max(t.width[i], ansi.StringWidth(c))
			}
		}
	}
	before := 0 // columns to the left of the last cell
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
		if t.Width > 0 && before+ansi.StringWidth(r[last]) > t.Width {
			below, r[last] = r[last], ""
		}
		var b strings.Builder
		for i, c := range r {
			pad := strings.Repeat(" ", t.width[i]-ansi.StringWidth(c))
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
		fmt.Fprintln(w, strings.TrimRight(b.String(), " "))
		if below != "" {
			printNote(w, below, max(32, t.Width-8))
		}
	}
	t.rows, t.unwrapped = nil, nil
}

const noteIndent = "        "

// printNote prints a text below a row, in lines of at most width columns.
func printNote(w io.Writer, text string, width int) {
	for _, line := range Wrap(text, width) {
		fmt.Fprintln(w, noteIndent+line)
	}
}

// Colour marks a status word on a terminal. False leaves the word as it is; the word alone
// carries the meaning.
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
