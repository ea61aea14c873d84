package e2ekit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/loadgen"
)

// Report is the summary table that a slow test logs when it ends.
type Report struct {
	T    *testing.T
	rows [][2]string
}

// Add adds a row with a label and a formatted result.
func (r *Report) Add(what, format string, args ...any) {
	r.rows = append(r.rows, [2]string{what, fmt.Sprintf(format, args...)})
}

// AddRequests adds a row that summarizes the requests of a load.
func (r *Report) AddRequests(what string, requests loadgen.Records) { r.Add(what, "%s", requests) }

// Print logs the table.
func (r *Report) Print() {
	wide := 0
	for _, row := range r.rows {
		wide = max(wide, len(row[0]))
	}
	var b strings.Builder
	for _, row := range r.rows {
		fmt.Fprintf(&b, "\n%-*s  %s", wide, row[0], row[1])
	}
	r.T.Log(b.String())
}

// Tail returns the last n lines of text.
func Tail(text []byte, n int) string {
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
