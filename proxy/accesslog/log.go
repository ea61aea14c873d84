package accesslog

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/logformat"
	"github.com/quorate/quorate/internal/logwriter"
	"golang.org/x/term"
)

const (
	flushAfter    = 100 * time.Millisecond // the longest time that a line is buffered
	maxPooledLine = 16 << 10               // larger line buffers are not pooled
)

// Config specifies the destination, format and sampling of the access log.
type Config struct {
	// Output is "stdout", "stderr", or the path of a file to append to. A missing file is created
	// with mode 0640.
	Output string
	// Writer, if set, replaces Output. It is never closed or reopened.
	Writer io.Writer
	// Format is "json", "text", one of httpd's "common", "combined" and "vhost_combined", or a format
	// string in httpd's syntax. "auto" and "" select text on a terminal and JSON otherwise.
	Format string
	// Fields names the optional fields to add to the JSON and text formats, such as "user_agent".
	Fields []string
	// Sample is the fraction of requests to log, from 0 to 1. Failed requests are always logged.
	Sample float64
	// Log receives output errors. By default they are discarded.
	Log *slog.Logger
}

// A Log accepts records from any goroutine, and writes them while Run is running.
type Log struct {
	format          string           // Config.Format, with "auto" resolved
	items           []logformat.Item // the parsed format; nil for JSON and text
	responseHeaders bool             // the format logs response headers
	fields          []optionalField
	sample          float64
	formatters      sync.Pool // reusable *formatter values
	out             *logwriter.Writer
}

// Open validates c and opens the output. An error names the configuration key at fault.
func Open(c Config) (*Log, error) {
	l := &Log{format: c.Format, sample: c.Sample}
	l.formatters.New = func() any { return new(formatter) }
	var err error
	if l.fields, err = selectOptionalFields(c.Fields); err != nil {
		return nil, err
	}
	if !(c.Sample >= 0 && c.Sample <= 1) {
		return nil, fmt.Errorf("access_log.sample: %v: must be between 0 and 1", c.Sample)
	}
	switch c.Format {
	case "", "auto", "text", "json":
	default:
		if l.items, err = logformat.Parse(c.Format); err != nil {
			return nil, fmt.Errorf("access_log.format: %s: %w", c.Format, err)
		}
		if len(c.Fields) > 0 {
			return nil, fmt.Errorf("access_log.fields: cannot be used with the format %s, which has fixed fields", c.Format)
		}
		l.responseHeaders = slices.ContainsFunc(l.items, func(item logformat.Item) bool { return item.Field == logformat.ResponseHeader })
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
	// Avoid f.Fd, which can switch the file to blocking mode.
	if raw, err := f.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { yes = term.IsTerminal(int(fd)) })
	}
	return yes
}

// Format returns Config.Format, with "auto" resolved.
func (l *Log) Format() string { return l.format }

// NeedsResponseHeaders reports whether the format uses Record.ResponseHeaders.
func (l *Log) NeedsResponseHeaders() bool { return l.responseHeaders }

// Write queues a line for r unless sampling skips it. The line is dropped if the buffer is full or
// Run has returned. Write never blocks on the output, and does not allocate in steady state.
func (l *Log) Write(r *Record) {
	if l.sample < 1 && !r.failed() && rand.Float64() >= l.sample {
		return
	}
	// Formatting is most of the work, so it happens outside the writer's lock, which is held only
	// to copy the line.
	n := l.formatters.Get().(*formatter)
	switch l.format {
	case "json":
		n.formatJSON(r, l.fields)
	case "text":
		n.formatText(r, l.fields)
	default:
		n.formatHTTPD(r, l.items)
	}
	l.out.Write(n.b)
	if cap(n.b) <= maxPooledLine {
		l.formatters.Put(n)
	}
}

// Run writes lines until ctx is done, then flushes the buffer and closes the file. A blocked output
// delays it by at most 5 s. It returns an error if the final flush fails.
func (l *Log) Run(ctx context.Context) error { return l.out.Run(ctx) }

// Close closes the output of a Log that was never run.
func (l *Log) Close() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = l.Run(ctx) // no line has been written, so none can be lost
}

// Dropped returns the number of lines that were discarded.
func (l *Log) Dropped() uint64 { return l.out.Dropped() }

// Reopen reopens the file after log rotation (SIGUSR1). If that fails, the old file stays in use.
// Reopen does nothing for other outputs.
func (l *Log) Reopen() error { return l.out.Reopen() }
