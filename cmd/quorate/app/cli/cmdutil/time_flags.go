package cmdutil

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/cmd/quorate/app/cli/exit"
	"github.com/quorate/quorate/internal/textfmt"
)

// MomentFlag parses the point in time given in the named flag. An empty value yields the zero
// Moment.
func (g *Globals) MomentFlag(name, value string) (history.Moment, error) {
	if value == "" {
		return history.Moment{}, nil
	}
	m, err := g.ParseMoment(value)
	if err != nil {
		return m, exit.Usagef("--%s: %w", name, err)
	}
	return m, nil
}

// ParseMoment parses a point in the history. A time without an offset is read as UTC, although
// terminal output uses local time. If local time differs from UTC, a note on standard error shows
// how the value was interpreted.
func (g *Globals) ParseMoment(value string) (history.Moment, error) {
	now := time.Now()
	m, err := history.ParseMoment(value, now)
	if err == nil {
		fmt.Fprint(g.Stderr, utcNote(value, m, now, time.Local))
	}
	return m, err
}

func utcNote(value string, m history.Moment, now time.Time, zone *time.Location) string {
	local, differs := history.InZone(value, now, zone)
	if !differs {
		return ""
	}
	return fmt.Sprintf("quorate: %s is interpreted as %s (%s).\n  For local time, write %s\n",
		value, textfmt.Time(m.Time, time.UTC), textfmt.Time(m.Time, zone), textfmt.Word(local))
}
