package view

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// maxWhyWorkers limits the number of workers that PrintWhy lists.
const maxWhyWorkers = 20

// PrintWhy prints the steps of a routing decision, one per line.
func PrintWhy(w io.Writer, why *api.Why, zone *time.Location) {
	workers := 0
	for _, s := range why.Steps {
		if s.Step == "worker" {
			if workers++; workers > maxWhyWorkers {
				continue
			}
		}
		switch s.Step {
		case "at":
			fmt.Fprintf(w, "state    as of %s (log index %d)\n", TimeIn(why.At, zone), why.Index)
		case "answer":
			if workers > maxWhyWorkers {
				fmt.Fprintf(w, "%-7s  and %d more; see quorate workers\n", "", workers-maxWhyWorkers)
			}
			if why.Worker != "" && strings.HasPrefix(s.Detail, why.Worker) {
				s.Detail = "worker " + s.Detail
			}
			fmt.Fprintf(w, "result   %s\n", s.Detail)
		default:
			fmt.Fprintf(w, "%-8s %s\n", s.Step, textfmt.Fold(w, s.Detail, strings.Repeat(" ", 9)))
		}
	}
}

// FormatPosition formats a position in the history, as in "index 812, 2026-11-24 21:09:40 UTC". The
// timestamp must come from history.TimeOf.
func FormatPosition(index uint64, at string, zone *time.Location) string {
	return fmt.Sprintf("index %d, %s", index, TimeIn(at, zone))
}

// TimeIn formats an RFC 3339 timestamp in a time zone. Any other text is returned unchanged.
func TimeIn(at string, zone *time.Location) string {
	if t, err := time.Parse(time.RFC3339, at); err == nil {
		return textfmt.Time(t, zone)
	}
	return at
}
