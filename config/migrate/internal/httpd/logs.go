package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// logs are the access logs of httpd. quorate has one.
type logs struct {
	formats map[string]string // of LogFormat, by name
	all     []accessLog
}

type accessLog struct {
	d      *source.Directive
	format string // or its name
}

func logLevel(w *walk, d *source.Directive, s scope) {
	general := ""
	for _, a := range d.Args {
		if !strings.Contains(a, ":") {
			general = strings.ToLower(a)
		}
	}
	level := "debug"
	switch {
	case general == "":
		w.c.Note(d, result.Needless, "", "quorate has no per-module log levels")
		return
	case slices.Contains([]string{"emerg", "alert", "crit", "error"}, general):
		level = "error"
	case general == "warn":
		level = "warn"
	case slices.Contains([]string{"notice", "info"}, general):
		level = "info"
	}
	w.c.Note(d, result.Converted, "log.level", w.one(d, s, "log.level", level))
}

// outputs are the names of standard output and error.
var outputs = map[string]string{"/dev/stderr": "stderr", "/proc/self/fd/2": "stderr", "/dev/stdout": "stdout", "/proc/self/fd/1": "stdout"}

// errorLog converts an ErrorLog. quorate's service cannot write httpd's files, and the journal has what it prints.
func errorLog(w *walk, d *source.Directive, s scope) {
	to := outputs[d.Arg(0)]
	note := ""
	if to == "" {
		to, note = "stderr", "logs go to standard error (the systemd journal); for a file, set this to /var/log/quorate/quorate.log"
	}
	w.one(d, s, "log.output", to)
	w.c.Note(d, result.Converted, "log.output", note)
}

// customLog converts CustomLog and TransferLog.
func customLog(w *walk, d *source.Directive, s scope) {
	format := d.Arg(1)
	if d.Is("TransferLog") {
		format = "common"
	}
	w.s.logs.all = append(w.s.logs.all, accessLog{d, format})
	if to := outputs[d.Arg(0)]; to != "" {
		w.one(d, s, "access_log.output", to)
	}
}

func logFormat(w *walk, d *source.Directive, _ scope) {
	if w.s.logs.formats == nil {
		w.s.logs.formats = map[string]string{}
	}
	w.s.logs.formats[d.Arg(1)] = d.Arg(0)
	w.c.Note(d, result.Needless, "", "see CustomLog")
}

const (
	commonFormat   = `%h %l %u %t "%r" %>s %b`
	combinedFormat = commonFormat + ` "%{referer}i" "%{user-agent}i"`
)

// known returns quorate's name for a format, "" if it has none.
func (l *logs) known(format string) string {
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
	return ""
}

// accessLogs writes the format of the access log: the first one that quorate has, too. Debian has one more for all hosts
// without a log of their own.
func (c *converter) accessLogs(s *server) {
	l := &s.logs
	first := slices.IndexFunc(l.all, func(a accessLog) bool { return slices.Contains([]string{"common", "combined"}, l.known(a.format)) })
	if first < 0 {
		first = slices.IndexFunc(l.all, func(a accessLog) bool { return l.known(a.format) != "" })
	}
	for i, a := range l.all {
		note := "logs go to standard output (the systemd journal); for a file, set access_log.output to /var/log/quorate/access.log"
		if outputs[a.d.Arg(0)] != "" {
			note = ""
		}
		switch name := l.known(a.format); {
		case i == first:
			c.Set(a.d, "access_log.format", name)
			c.Note(a.d, result.Converted, "access_log.format", note)
		case first >= 0:
			c.Note(a.d, result.Converted, "access_log", "all virtual hosts share one access log: see "+l.all[first].d.Where())
		default:
			text := a.format
			if named := l.formats[a.format]; named != "" {
				text = named
			}
			c.Note(a.d, result.Manual, "access_log.format", "custom log formats are not supported: switch your log parsers to combined, common or json. "+formatHint(text))
		}
	}
}

// formatHint says which fields of json have what users of mod_cluster log.
func formatHint(format string) string {
	hints := []struct{ old, now string }{{"BALANCER_WORKER_ROUTE", "worker"}, {"BALANCER_SESSION_ROUTE", "route_wanted"}, {"BALANCER_NAME", "balancer"},
		{"BALANCER_ROUTE_CHANGED", "route_changed"}, {"%D", "duration"}, {"%T", "duration"}, {"%h", "client"}, {"%a", "client"}, {"%r", "method, path, query, protocol"},
		{"%>s", "status"}, {"%b", "bytes_out"}, {"%O", "bytes_out"}, {"%I", "bytes_in"}, {"User-agent", "user_agent"}, {"Referer", "referer"}}
	var found []string
	for _, h := range hints {
		if strings.Contains(strings.ToLower(format), strings.ToLower(h.old)) && !slices.Contains(found, h.now) {
			found = append(found, h.now)
		}
	}
	if found == nil {
		return "The json format writes one line per request"
	}
	return "The corresponding json fields are " + strings.Join(found, ", ")
}
