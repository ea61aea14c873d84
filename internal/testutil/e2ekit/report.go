package e2ekit

import (
	"fmt"
	"strings"
	"testing"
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

// AddStats adds a row for the clients' results and fails the test if any request failed. If the
// killed argument is true, because the test killed a process, it tolerates truncated responses and
// POSTs without a response, which cannot be retried.
func (r *Report) AddStats(what string, a CrowdStats, killed bool) {
	r.T.Helper()
	r.Add(what, "%s", a)
	for _, f := range a.failures[:min(len(a.failures), 10)] {
		r.T.Errorf("%s: %s", what, f)
	}
	if !killed && a.truncated+a.lostPosts > 0 {
		r.T.Errorf("%s: %d answers cut off, %d POSTs lost, and nothing was killed", what, a.truncated, a.lostPosts)
	}
}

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
