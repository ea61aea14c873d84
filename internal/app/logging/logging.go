// Package logging is the log of a replica itself, not that of its requests.
package logging

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/logwriter"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// patience is how long a line of the log may delay the one who logs it, once, before lines
// wait in a buffer. The disk, or whoever reads the log, may hang.
const patience = 10 * time.Millisecond

// Log is the replica's own log. A reload changes its level, and SIGUSR1 opens its file again.
type Log struct {
	*slog.Logger
	level *slog.LevelVar
	out   *logwriter.Writer
	to    func(io.Writer) *slog.Logger // makes a logger that writes lines like Logger's
	end   func()
}

// Open opens what section `log` of the configuration says. Close must be called, or the last
// lines may be lost.
func Open(c *config.Config, stdout, stderr io.Writer) (*Log, error) {
	l := &Log{level: new(slog.LevelVar)}
	if err := l.SetLevel(c.Log.Level); err != nil {
		return nil, err
	}
	to := logwriter.Config{Name: "log", Output: c.Log.Output, Patience: patience}
	switch c.Log.Output {
	case "stderr":
		to.Writer = stderr
	case "stdout":
		to.Writer = stdout
	}
	asText := c.Log.Format == "text" || c.Log.Format == "auto" && textfmt.IsTerminal(to.Writer)
	l.to = func(w io.Writer) *slog.Logger {
		var h slog.Handler
		if asText {
			h = slog.NewTextHandler(w, &slog.HandlerOptions{Level: l.level})
		} else {
			h = slog.NewJSONHandler(w, &slog.HandlerOptions{Level: l.level, ReplaceAttr: inSeconds})
		}
		return slog.New(h).With("replica", c.Replica.Name)
	}
	to.Dropped = func(lines, total uint64) []byte {
		var b bytes.Buffer
		l.to(&b).Warn("log lines dropped", "lines", lines, "total", total)
		return b.Bytes()
	}
	var err error
	if l.out, err = logwriter.Open(to); err != nil {
		return nil, fmt.Errorf("log.output: %w", err)
	}
	l.Logger = l.to(l.out)

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = l.out.Run(ctx) // there is no log to tell of it
	}()
	l.end = func() { cancel(); <-ended }
	return l, nil
}

// SetLevel takes debug, info, warn or error.
func (l *Log) SetLevel(name string) error {
	var level slog.Level
	if err := level.UnmarshalText([]byte(name)); err != nil {
		return fmt.Errorf("log.level: %w", err)
	}
	l.level.Set(level)
	return nil
}

// Reopen opens the file again under its name, after a log rotation has renamed the old one.
func (l *Log) Reopen() error { return l.out.Reopen() }

// Flush writes what still waits, in this time at most.
func (l *Log) Flush(most time.Duration) { l.out.Flush(most) }

// Dropped is how many lines were not written.
func (l *Log) Dropped() uint64 { return l.out.Dropped() }

// Close writes what still waits and closes the file, if there is one. An output that hangs holds
// it up for 5 s at most.
func (l *Log) Close() { l.end() }

// Sheet collects lines that belong together, because to write one costs more than to make it. One goroutine uses it.
type Sheet struct {
	*slog.Logger
	lines []byte
	out   io.Writer
}

// Sheet makes an empty one.
func (l *Log) Sheet() *Sheet {
	s := &Sheet{out: l.out}
	s.Logger = l.to(s)
	return s
}

// Write takes a line of the Logger.
func (s *Sheet) Write(line []byte) (int, error) {
	const most = 64 << 10
	if len(s.lines)+len(line) > most {
		s.Flush()
	}
	s.lines = append(s.lines, line...)
	return len(line), nil
}

// Flush writes all lines at once.
func (s *Sheet) Flush() {
	if len(s.lines) > 0 {
		_, _ = s.out.Write(s.lines) // a logwriter.Writer never fails
		s.lines = s.lines[:0]
	}
}

// inSeconds prints durations as numbers of seconds, as all JSON of quorate does. It makes a text of the level, which
// package slog would marshal like any unknown type.
func inSeconds(_ []string, a slog.Attr) slog.Attr {
	switch a.Value.Kind() {
	case slog.KindDuration:
		a.Value = slog.Float64Value(a.Value.Duration().Seconds())
	case slog.KindAny:
		if level, ok := a.Value.Any().(slog.Level); ok {
			a.Value = slog.StringValue(level.String())
		}
	}
	return a
}
