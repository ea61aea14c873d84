package scoring

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
)

// noFigures is the cell of a column that lacks the feature.
const noFigures = "–"

// A Group is a table of related rows.
type Group struct {
	Title string
	Rows  []*Row
}

// Markdown returns a table for each group, for the manual.
func Markdown(columns Columns, groups []Group) string {
	var sections []string
	for _, g := range groups {
		header := slices.Concat([]string{"Event", "Requests"}, columns.names())
		text := fmt.Sprintf("### %s\n\n| %s |\n|%s\n", g.Title, strings.Join(header, " | "), strings.Repeat("---|", len(header)))
		for _, r := range g.Rows {
			event := fmt.Sprintf("%s (`%s`)", r.Title, r.Name)
			text += fmt.Sprintf("| %s | %s |\n", event, strings.Join(r.cells(columns), " | "))
		}
		sections = append(sections, text)
	}
	return strings.Join(sections, "\n")
}

// Text returns one table with the verdict of each row, for a terminal. The shortfalls follow it.
func Text(columns Columns, groups []Group) string {
	var text, shortfalls strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\tEvent\tRequests\t%s\n", strings.Join(columns.names(), "\t"))
	for _, g := range groups {
		for _, r := range g.Rows {
			verdict := "ok"
			for _, shortfall := range r.Shortfalls(columns) {
				verdict = "FAIL"
				fmt.Fprintf(&shortfalls, "\n%s: %s", r.Name, shortfall)
			}
			name := r.Name
			if len(r.Runs) > 1 {
				name += fmt.Sprintf(" (%d runs)", len(r.Runs))
			}
			fmt.Fprintf(table, "%s\t%s\t%s\n", verdict, name, strings.Join(r.cells(columns), "\t"))
		}
	}
	table.Flush()
	return text.String() + shortfalls.String()
}

func (c Columns) names() []string {
	return slices.Concat([]string{c.Candidate}, c.Releases, []string{c.Peer})
}

// cells returns the number of the candidate's requests, and the figures of each column.
func (r *Row) cells(columns Columns) []string {
	candidate, _ := r.Figures(columns.Candidate)
	cells := []string{fmt.Sprint(candidate.Requests)}
	for _, name := range columns.names() {
		f, hasRun := r.Figures(name)
		if hasRun {
			cells = append(cells, f.String())
		} else {
			cells = append(cells, noFigures)
		}
	}
	return cells
}
