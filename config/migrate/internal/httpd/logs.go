package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// logConfig collects httpd's access logs. quorate has only one access log.
type logConfig struct {
	formats map[string]string // LogFormat strings by nickname
	all     []accessLog
}

type accessLog struct {
	d      *source.Directive
	format string // a format string or a nickname
}

func handleLogLevel(w *walker, d *source.Directive, s scope) {
	general := ""
	for _, a := range d.Args {
		if !strings.Contains(a, ":") {
			general = strings.ToLower(a)
		}
	}
	level := "debug"
	switch {
	case general == "":
		w.conv.Note(d, result.Needless, "", "quorate has no per-module log levels")
		return
	case slices.Contains([]string{"emerg", "alert", "crit", "error"}, general):
		level = "error"
	case general == "warn":
		level = "warn"
	case slices.Contains([]string{"notice", "info"}, general):
		level = "info"
	}
	w.conv.Note(d, result.Converted, "log.level", w.setGlobal(d, s, "log.level", level))
}

// standardStreams maps the file names of standard output and standard error to quorate's names for
// them.
var standardStreams = map[string]string{"/dev/stderr": "stderr", "/proc/self/fd/2": "stderr", "/dev/stdout": "stdout", "/proc/self/fd/1": "stdout"}

// handleErrorLog converts ErrorLog. A file becomes standard error, because the quorate service
// cannot write to httpd's log files and the systemd journal records its output.
func handleErrorLog(w *walker, d *source.Directive, s scope) {
	to := standardStreams[d.Arg(0)]
	note := ""
	if to == "" {
		to, note = "stderr", "logs go to standard error (the systemd journal); for a file, set this to /var/log/quorate/quorate.log"
	}
	w.setGlobal(d, s, "log.output", to)
	w.conv.Note(d, result.Converted, "log.output", note)
}

// handleCustomLog converts CustomLog and TransferLog.
func handleCustomLog(w *walker, d *source.Directive, s scope) {
	format := d.Arg(1)
	if d.Is("TransferLog") {
		format = "common"
	}
	w.server.logs.all = append(w.server.logs.all, accessLog{d, format})
	if to := standardStreams[d.Arg(0)]; to != "" {
		w.setGlobal(d, s, "access_log.output", to)
	}
}

func handleLogFormat(w *walker, d *source.Directive, _ scope) {
	if w.server.logs.formats == nil {
		w.server.logs.formats = map[string]string{}
	}
	w.server.logs.formats[d.Arg(1)] = d.Arg(0)
	w.conv.Note(d, result.Needless, "", "see CustomLog")
}

const (
	commonFormat   = `%h %l %u %t "%r" %>s %b`
	combinedFormat = commonFormat + ` "%{referer}i" "%{user-agent}i"`
)

// formatName returns quorate's name for a log format, or else its format string.
func (l *logConfig) formatName(format string) string {
	name := strings.ToLower(format)
	if text, named := l.formats[format]; named {
		format = text
	} else if slices.Contains([]string{"common", "combined", "vhost_combined", ""}, name) {
		return cmp.Or(name, "common")
	}
	switch strings.ToLower(strings.NewReplacer("%O", "%b", "%B", "%b", "%s", "%>s").Replace(format)) {
	case commonFormat:
		return "common"
	case combinedFormat:
		return "combined"
	case "%v:%p " + combinedFormat:
		return "vhost_combined"
	}
	return format
}

// writeAccessLog sets the access log format to the first format that quorate supports. It avoids
// vhost_combined, which Debian adds for all virtual hosts that have no log of their own.
func (c *converter) writeAccessLog(s *server) {
	l, first := &s.logs, -1
	for i, a := range l.all {
		if name := l.formatName(a.format); (first < 0 || l.formatName(l.all[first].format) == "vhost_combined") && c.ValidateValue("access_log.format", name) == "" {
			first = i
		}
	}
	for i, a := range l.all {
		note := "logs go to standard output (the systemd journal); for a file, set access_log.output to /var/log/quorate/access.log"
		if standardStreams[a.d.Arg(0)] != "" {
			note = ""
		}
		switch name := l.formatName(a.format); {
		case i == first:
			c.Set(a.d, "access_log.format", name)
			c.Note(a.d, result.Converted, "access_log.format", note)
		case first >= 0:
			c.Note(a.d, result.Converted, "access_log", "all virtual hosts share one access log: see "+l.all[first].d.Where())
		default:
			c.Note(a.d, result.Manual, "access_log.format", c.ValidateValue("access_log.format", name))
		}
	}
}
