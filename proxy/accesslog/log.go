package accesslog

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/logwriter"
	"golang.org/x/term"
)

const (
	flushAfter = 100 * time.Millisecond // the age at which a line is written
	longLine   = 16 << 10               // room for a line that is not kept
)

// Config says where lines go and which.
type Config struct {
	Output string       // "stdout", "stderr", or the path of a file, which is made (0640) and appended to
	Writer io.Writer    // if it is there: instead of Output; never closed or reopened
	Format string       // "json", "text"; "auto" or "": text on a terminal, else json; "common", "combined", "vhost_combined": as httpd
	Fields []string     // what is added to json and text: "user_agent", "referer" …, see extras
	Sample float64      // the share of requests with a line, 0 to 1; those that failed always have one
	Log    *slog.Logger // when the output does not work; default: discard
}

// Log takes records from any goroutine and writes them in Run.
type Log struct {
	format string // of Config, but not "auto"
	extra  []extra
	sample float64
	lines  sync.Pool // of *line
	out    *logwriter.Writer
}

// Open opens the output. Its error names the key of the configuration.
func Open(c Config) (*Log, error) {
	l := &Log{format: c.Format, sample: c.Sample}
	l.lines.New = func() any { return new(line) }
	var err error
	if l.extra, err = extrasOf(c.Fields); err != nil {
		return nil, err
	}
	if !(c.Sample >= 0 && c.Sample <= 1) {
		return nil, fmt.Errorf("access_log.sample: %v: must be between 0 and 1", c.Sample)
	}
	switch c.Format {
	case "", "auto", "text", "json":
	case "common", "combined", "vhost_combined":
		if len(c.Fields) > 0 {
			return nil, fmt.Errorf("access_log.fields: cannot be used with the format %s, which has fixed fields", c.Format)
		}
	default:
		return nil, fmt.Errorf("access_log.format: %s: must be auto, text, json, common, combined or vhost_combined", c.Format)
	}
	l.out, err = logwriter.Open(logwriter.Config{Name: "access log", Output: c.Output, Writer: c.Writer, Collect: flushAfter, Log: c.Log})
	if err != nil {
		return nil, fmt.Errorf("access_log.output: %w", err)
	}
	if l.format == "" || l.format == "auto" {
		l.format = "json"
		if isTerminal(l.out.Output()) {
			l.format = "text"
		}
	}
	return l, nil
}

func isTerminal(w io.Writer) (yes bool) {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	// Not Fd(), which may change how the file is written.
	if raw, err := f.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { yes = term.IsTerminal(int(fd)) })
	}
	return yes
}

// Write takes a record, or leaves it out (sampling), or drops it (nothing is free to
// hold it, or Run has ended). It never waits for the output and allocates nothing once
// its buffers are there.
func (l *Log) Write(r *Record) {
	if l.sample < 1 && !r.trouble() && rand.Float64() >= l.sample {
		return
	}
	// Formatting is most of the work and done outside the lock, which is held for the
	// copy of a few hundred bytes.
	n := l.lines.Get().(*line)
	switch l.format {
	case "json":
		n.json(r, l.extra)
	case "text":
		n.text(r, l.extra)
	default:
		n.httpd(r, l.format)
	}
	l.out.Write(n.b)
	if cap(n.b) <= longLine {
		l.lines.Put(n)
	}
}

// Run writes until ctx ends and then what still waits, and closes the file. An output that
// hangs holds it up for 5 s at most. The error says what could not be written at the end.
func (l *Log) Run(ctx context.Context) error { return l.out.Run(ctx) }

// Dropped is how many lines were not written and never will be.
func (l *Log) Dropped() uint64 { return l.out.Dropped() }

// Reopen opens the file anew, for whoever has moved the old one away: logrotate and SIGUSR1. On
// an error the old file stays in use. Other outputs have nothing to reopen.
func (l *Log) Reopen() error { return l.out.Reopen() }
