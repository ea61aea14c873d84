// Package logging implements the process log of a replica, as opposed to the access log.
package logging

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/logwriter"
	"github.com/quorate/quorate/internal/textfmt"
)

// maxWriteDelay is how long a blocked output, such as a hung disk or log reader, can delay a
// logging call. After one such delay, further lines are buffered without waiting.
const maxWriteDelay = 10 * time.Millisecond

// Log is the process log. A reload changes its level, and SIGUSR1 reopens its file.
type Log struct {
	*slog.Logger
	level     *slog.LevelVar
	out       *logwriter.Writer
	newLogger func(io.Writer) *slog.Logger // creates a logger with the same format and level
	stop      func()
}

// Open opens the log as specified in the log section of the configuration. The caller must call
// Close, or the last lines may be lost.
func Open(c *config.Config, stdout, stderr io.Writer) (*Log, error) {
	l := &Log{level: new(slog.LevelVar)}
	if err := l.SetLevel(c.Log.Level); err != nil {
		return nil, err
	}
	to := logwriter.Config{Name: "log", Output: c.Log.Output, Patience: maxWriteDelay}
	switch c.Log.Output {
	case "stderr":
		to.Writer = stderr
	case "stdout":
		to.Writer = stdout
	}
	asText := c.Log.Format == "text" || (c.Log.Format == "auto" && textfmt.IsTerminal(to.Writer))
	l.newLogger = func(w io.Writer) *slog.Logger {
		var h slog.Handler
		if asText {
			h = slog.NewTextHandler(w, &slog.HandlerOptions{Level: l.level})
		} else {
			h = slog.NewJSONHandler(w, &slog.HandlerOptions{Level: l.level, ReplaceAttr: replaceJSONAttr})
		}
		return slog.New(h).With("replica", c.Replica.Name)
	}
	to.Dropped = func(lines, total uint64) []byte {
		var b bytes.Buffer
		l.newLogger(&b).Warn("log lines dropped", "lines", lines, "total", total)
		return b.Bytes()
	}
	var err error
	if l.out, err = logwriter.Open(to); err != nil {
		return nil, fmt.Errorf("log.output: %w", err)
	}
	l.Logger = l.newLogger(l.out)

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = l.out.Run(ctx) // a failure of the log itself cannot be logged
	}()
	l.stop = func() { cancel(); <-ended }
	return l, nil
}

// SetLevel sets the level to debug, info, warn or error.
func (l *Log) SetLevel(name string) error {
	var level slog.Level
	if err := level.UnmarshalText([]byte(name)); err != nil {
		return fmt.Errorf("log.level: %w", err)
	}
	l.level.Set(level)
	return nil
}

// Reopen reopens the log file after log rotation has renamed it.
func (l *Log) Reopen() error { return l.out.Reopen() }

// Flush writes the buffered lines, waiting no longer than timeout.
func (l *Log) Flush(timeout time.Duration) { l.out.Flush(timeout) }

// Dropped returns the number of lines that were dropped.
func (l *Log) Dropped() uint64 { return l.out.Dropped() }

// Close writes the buffered lines and closes the file, if any. It waits at most five seconds for a
// blocked output.
func (l *Log) Close() { l.stop() }

// Sheet batches related log lines, because writing a line costs more than formatting it. It is not
// safe for concurrent use.
type Sheet struct {
	*slog.Logger
	lines []byte
	out   io.Writer
}

// Sheet returns an empty Sheet that writes to l.
func (l *Log) Sheet() *Sheet {
	s := &Sheet{out: l.out}
	s.Logger = l.newLogger(s)
	return s
}

// Write buffers a line from the Sheet's Logger.
func (s *Sheet) Write(line []byte) (int, error) {
	const maxBytes = 64 << 10
	if len(s.lines)+len(line) > maxBytes {
		s.Flush()
	}
	s.lines = append(s.lines, line...)
	return len(line), nil
}

// Flush writes all buffered lines in a single write.
func (s *Sheet) Flush() {
	if len(s.lines) > 0 {
		_, _ = s.out.Write(s.lines) // a logwriter.Writer never fails
		s.lines = s.lines[:0]
	}
}

// replaceJSONAttr formats durations as seconds, like all other JSON in quorate. It also converts
// the level to a string, which slog would otherwise marshal as an unknown type.
func replaceJSONAttr(_ []string, a slog.Attr) slog.Attr {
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
