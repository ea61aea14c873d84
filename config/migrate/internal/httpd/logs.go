package httpd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

func handleLogLevel(w *walker, d *source.Directive, s scope) outcome {
	general := ""
	for _, a := range d.Args {
		if !strings.Contains(a, ":") {
			general = strings.ToLower(a)
		}
	}
	if general == "" {
		return needless("quorate has no per-module log levels")
	}
	level := cmp.Or(map[string]string{"emerg": "error", "alert": "error", "crit": "error", "error": "error", "warn": "warn", "notice": "info", "info": "info"}[general], "debug")
	return converted("log.level", w.setGlobal(d, s, "log.level", level))
}

// standardStreams maps the file names of standard output and standard error to quorate's names for
// them.
var standardStreams = map[string]string{"/dev/stderr": "stderr", "/proc/self/fd/2": "stderr", "/dev/stdout": "stdout", "/proc/self/fd/1": "stdout"}

// handleErrorLog converts ErrorLog. A file becomes standard error, because the quorate service
// cannot write to httpd's log files and the systemd journal records its output.
func handleErrorLog(w *walker, d *source.Directive, s scope) outcome {
	to := standardStreams[d.Arg(0)]
	note := ""
	if to == "" {
		to = "stderr"
		note = "logs go to standard error (the systemd journal); for a file, set this to /var/log/quorate/quorate.log"
	}
	w.setGlobal(d, s, "log.output", to)
	return converted("log.output", note)
}

// handleCustomLog converts CustomLog and TransferLog.
func handleCustomLog(w *walker, d *source.Directive, s scope) outcome {
	w.server.accessLogs = append(w.server.accessLogs, d)
	s.host.accessLogs = append(s.host.accessLogs, d)
	if to := standardStreams[d.Arg(0)]; to != "" {
		w.setGlobal(d, s, "access_log.output", to)
	}
	return reportedElsewhere
}

// logRules returns the rules that leave out the requests that no access log of h records, if all of its
// logs have the same condition. Otherwise quorate logs all requests.
func (s *server) logRules(h *host) (rules []rule) {
	logs := h.accessLogs
	if logs == nil {
		logs = s.main.accessLogs
	}
	if logs == nil || slices.ContainsFunc(logs, func(d *source.Directive) bool { return d.Arg(2) != logs[0].Arg(2) }) {
		return nil
	}
	variable, isNegated := strings.CutPrefix(logs[0].Arg(2), "env=!")
	if !isNegated {
		return nil
	}
	unlogged, _ := s.matchVariables(h, variable)
	for _, m := range unlogged {
		rules = append(rules, ruleWith(logs[0].Where(), m, "log", "false"))
	}
	return rules
}

func handleLogFormat(w *walker, d *source.Directive, _ scope) outcome {
	w.server.logFormats[d.Arg(1)] = d.Arg(0)
	return needless("see CustomLog")
}

// logFormat returns the value of access_log.format for a CustomLog or TransferLog. It keeps the
// nickname of a standard format, for which distributions differ only in counting the headers.
func (s *server) logFormat(d *source.Directive) string {
	text := cmp.Or(s.logFormats[d.Arg(1)], d.Arg(1), "common")
	const common, agent = `%h %l %u %t "%r" %>s %b`, ` "%{referer}i" "%{user-agent}i"`
	return cmp.Or(map[string]string{common: "common", common + agent: "combined", "%v:%p " + common + agent: "vhost_combined"}[strings.ToLower(strings.ReplaceAll(text, "%O", "%b"))], text)
}

// writeAccessLog sets the access log format to the first format that quorate supports. It avoids
// vhost_combined, which Debian adds for all virtual hosts that have no log of their own.
func (c *converter) writeAccessLog(s *server) {
	const key = "access_log.format"
	var first *source.Directive
	for _, d := range s.accessLogs {
		if (first == nil || s.logFormat(first) == "vhost_combined") && c.ValidateValue(key, s.logFormat(d)) == "" {
			first = d
		}
	}
	for _, d := range s.accessLogs {
		switch {
		case d == first:
			c.Set(d, key, s.logFormat(d))
			c.Note(d, result.Converted, key, map[string]string{"": "logs go to standard output (the systemd journal); for a file, set access_log.output to /var/log/quorate/access.log"}[standardStreams[d.Arg(0)]])
		case first != nil:
			c.Note(d, result.Converted, "access_log", "all virtual hosts share one access log: see "+first.Where())
		default:
			c.Note(d, result.Manual, key, c.ValidateValue(key, s.logFormat(d)))
		}
	}
}
