// Package output writes the results, warnings and errors of a command, and asks its questions.
package output

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/textfmt"
)

// Streams are the standard streams of a command, and the flags that control its output.
type Streams struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	Format  string // --output: "text" or "json"
	NoColor bool
	NoPager bool
}

// PrintWarning prints a warning to standard error.
func (s *Streams) PrintWarning(what string) { s.PrintNotice("warning: " + what) }

// PrintNotice prints a message to standard error.
func (s *Streams) PrintNotice(what string) {
	PrintWithTimeout(s.Stderr, textfmt.Fold(s.Stderr, "quorate: "+what, "  ")+"\n")
}

// PrintJSON prints v on one line, without escaping HTML characters.
func (s *Streams) PrintJSON(v any) error {
	e := json.NewEncoder(s.Stdout)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// PrintResult prints the raw API response with -o json, and otherwise the formatted line.
func (s *Streams) PrintResult(raw []byte, format string, args ...any) error {
	if s.Format != "json" {
		raw = fmt.Appendf(nil, format+"\n", args...)
	}
	return s.PrintRaw(raw)
}

// PrintRaw prints an API response as it is.
func (s *Streams) PrintRaw(raw []byte) error {
	_, err := s.Stdout.Write(raw)
	return err
}

// ColourMode enables colour if standard output is a terminal, unless --no-color, NO_COLOR or
// TERM=dumb disables it.
func (s *Streams) ColourMode() textfmt.Colour {
	isDisabled := s.NoColor || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb"
	return textfmt.Colour(textfmt.IsTerminal(s.Stdout) && !isDisabled)
}

// StderrTerminal reports whether standard error is a terminal.
func (s *Streams) StderrTerminal() bool { return textfmt.IsTerminal(s.Stderr) }

// TimeZone returns the zone in which to print times: local time on a terminal, and otherwise UTC,
// as in logs and JSON.
func (s *Streams) TimeZone() *time.Location {
	if textfmt.IsTerminal(s.Stdout) {
		return time.Local
	}
	return time.UTC
}

// FormatError formats err for the terminal, followed by the hint attached to err. If err has no
// hint, the hint argument is used.
func (s *Streams) FormatError(err error, hint string) string {
	what := err.Error()
	if errors.Is(err, context.Canceled) {
		what = "interrupted"
	}
	var lines strings.Builder
	for line := range strings.Lines("quorate: " + what) {
		lines.WriteString(textfmt.Fold(s.Stderr, strings.TrimRight(line, "\n"), "         ") + "\n")
	}
	if h, ok := errors.AsType[textfmt.Hinted](err); ok {
		hint = h.Hint
	}
	for line := range strings.Lines(hint) {
		lines.WriteString("  " + textfmt.Fold(s.Stderr, strings.TrimSpace(line), "  ") + "\n")
	}
	return lines.String()
}

// PrintNotes prints remarks about a result to standard error.
func (s *Streams) PrintNotes(notes []string) {
	for _, note := range notes {
		fmt.Fprintln(s.Stderr, textfmt.Fold(s.Stderr, textfmt.Plain(note), "  "))
	}
}
