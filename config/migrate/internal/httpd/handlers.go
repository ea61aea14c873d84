package httpd

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/textfmt"
)

// scope describes the sections that enclose a directive.
type scope struct {
	context         string // as in verified.txt
	host            *host
	section         *section     // the innermost section
	inLocation      bool         // inside a <Location> or a similar section
	inManagerPage   bool         // inside the <Location> of the manager page
	inMCMPDirectory bool         // inside a <Directory> that restricts MCMP
	balancer        *balancer    // set inside <Proxy balancer://NAME>
	directory       *fileSection // set inside a <Directory> or <Files> whose files are served
	limit           *methodLimit // set inside <Limit> and <LimitExcept>
	require         *requirement // set inside an authorization container such as <RequireAll>
}

// walker converts a tree of directives in file order.
type walker struct {
	conv     *converter
	server   *server
	handlers map[string]handler // keyed by lower-case directive name
	scopes   map[string][]scope // of the directives so far, by FILE:LINE; a file or macro can be used repeatedly

	conditions     []condition // RewriteCond directives for the next RewriteRule
	deferred       []func()    // steps that run after all directives have been visited
	afterListeners []func()    // steps that need to know which hosts serve clients
}

// A handler converts one directive and returns its report entry.
type handler func(w *walker, d *source.Directive, s scope) outcome

// outcome is the content of a report entry.
type outcome struct {
	kind       result.Kind
	path, note string
	access     result.Access // only for a manual step
}

// reportedElsewhere is the outcome of a handler that adds the report entry itself or leaves it to a later step.
var reportedElsewhere outcome

func copied(path, note string) outcome { return outcome{kind: result.Copied, path: path, note: note} }
func converted(path, note string) outcome {
	return outcome{kind: result.Converted, path: path, note: note}
}
func needless(note string) outcome     { return outcome{kind: result.Needless, note: note} }
func manual(path, note string) outcome { return outcome{result.Manual, path, note, result.Unchanged} }
func opened(path, note string) outcome { return outcome{result.Manual, path, note, result.Opened} }
func closed(path, note string) outcome { return outcome{result.Manual, path, note, result.Closed} }

// omitted is the outcome of a directive that is not converted, which opens access if the directive denies requests.
func omitted(path, note string, denies bool) outcome {
	return outcome{result.Manual, path, note, result.OpenedIf(denies)}
}

func (w *walker) recordScope(d *source.Directive, s scope) {
	w.scopes[d.Where()] = append(w.scopes[d.Where()], s)
}

// later runs a step after all directives have been visited, and reports its outcome.
func (w *walker) later(d *source.Directive, step func() outcome) outcome {
	w.deferred = append(w.deferred, func() { w.conv.report(d, step()) })
	return reportedElsewhere
}

// report adds the report entry of a directive.
func (c *converter) report(d *source.Directive, o outcome) {
	if step := c.conflicts[d]; step != "" && o.kind != result.Manual {
		o = manual(o.path, step)
	}
	if o.access != result.Unchanged {
		c.NoteAccess(d, o.access, o.path, o.note)
	} else if o != reportedElsewhere {
		c.Note(d, o.kind, o.path, o.note)
	}
}

func (w *walker) convertAll(body []*source.Directive, s scope) {
	for _, d := range body {
		if !d.Is("VirtualHost") && (d.From == nil || !s.inLocation) {
			w.recordScope(d, s)
		}
		v, known := verified()[strings.ToLower(d.Name)]
		needsVerification := d.From == nil && (known || d.Section)
		if needsVerification && !strings.Contains(v.contexts, s.context) {
			w.reportUnverified(d, "the conversion is not verified "+contextNames[s.context]+": move the directive, or write a rule")
			continue
		}
		if d.Section {
			w.convertSection(d, s)
			continue
		}
		if w.server.frontEnd == nil && impliesFrontEnd(d, s.host) {
			w.server.frontEnd = d
		}
		if h, known := w.handlers[strings.ToLower(d.Name)]; known {
			w.conv.report(d, h(w, d, s))
		} else {
			w.conv.report(d, unknownOutcome(d))
		}
	}
}

// setScoped records a value for the requests of a scope. writeScopedSettings compares and writes
// the values.
func (w *walker) setScoped(d *source.Directive, s scope, key, value string) {
	s.section.settings.set(d, key, value)
	w.server.lastSettings.set(d, key, value)
}

// globalValue is the latest value of a global setting, and the host that has it.
type globalValue struct {
	host  *host
	value string
}

// setGlobal sets a global setting of quorate. Unless it is one of scopedSettings, the last value
// wins, and the result is a note for the report if an earlier directive had a different value.
// A difference between hosts is a manual step, unless it affects only the logs.
func (w *walker) setGlobal(d *source.Directive, s scope, path, value string) (note string) {
	if isScoped(path) {
		w.setScoped(d, s, path, value)
		return ""
	}
	if earlier, seen := w.server.globalValues[path]; seen && earlier.value != value {
		note = "differs from the value at " + w.server.globals[path].Where() + "; quorate has one global setting, which takes this value"
		if earlier.host != s.host && !source.OneOf(path, "log.level log.output access_log.output") {
			w.conv.conflicts[d] = fmt.Sprintf("%s. Choose %s: %s or %s: %s", note, path, value, path, earlier.value)
		}
	}
	w.server.globals[path] = d
	w.server.globalValues[path] = globalValue{s.host, value}
	w.conv.Set(d, path, value)
	return note
}

// isOn and isOff recognize httpd's spellings of boolean arguments.
func isOn(s string) bool  { return slices.Contains([]string{"on", "yes", "1"}, strings.ToLower(s)) }
func isOff(s string) bool { return slices.Contains([]string{"off", "no", "0"}, strings.ToLower(s)) }

// notNeeded returns a handler that reports a directive as not needed.
func notNeeded(why string) handler {
	return func(w *walker, d *source.Directive, _ scope) outcome { return needless(why) }
}

// notNeededWith returns a handler that reports a directive as not needed if every argument is in
// the space-separated list of harmless values. Otherwise the handler reports a manual step with the
// given reason.
func notNeededWith(harmless, why string) handler {
	return func(w *walker, d *source.Directive, _ scope) outcome {
		if slices.ContainsFunc(d.Args, func(arg string) bool { return !source.OneOf(arg, harmless) }) {
			return manual("", why)
		}
		return needless("")
	}
}

// unsupported returns a handler that reports a directive as a manual step.
func unsupported(why string) handler {
	return func(w *walker, d *source.Directive, _ scope) outcome { return manual("", why) }
}

// invalid is the outcome for an argument that httpd would also reject.
func invalid(must string) outcome { return manual("", "must be "+must) }

// valueHandler returns a handler that converts a directive with the given function and writes the
// result to the configuration key at path. For an invalid argument, the function must return false
// and a note that describes the valid values.
func valueHandler(kind result.Kind, path string, to func(d *source.Directive) (value, note string, ok bool)) handler {
	return func(w *walker, d *source.Directive, s scope) outcome {
		v, note, ok := to(d)
		if !ok {
			return manual(path, note)
		}
		return outcome{kind: kind, path: path, note: strings.Join(textfmt.NonEmpty(note, w.setGlobal(d, s, path, v)), "; ")}
	}
}

func parseNumber(d *source.Directive, minimum, maximum int) (n int, note string, ok bool) {
	n, err := strconv.Atoi(d.Arg(0))
	if err != nil || n < minimum || n > maximum {
		return 0, fmt.Sprintf("must be a number from %d to %d", minimum, maximum), false
	}
	return n, "", true
}

const maxNumber = 1<<31 - 1

// countHandler returns a handler that copies an integer of at least minimum.
func countHandler(kind result.Kind, path string, minimum int) handler {
	return valueHandler(kind, path, func(d *source.Directive) (string, string, bool) {
		n, note, ok := parseNumber(d, minimum, maxNumber)
		return strconv.Itoa(n), note, ok
	})
}

// durationHandler returns a handler that copies a duration of at least minimum.
func durationHandler(kind result.Kind, path string, minimum time.Duration) handler {
	return valueHandler(kind, path, func(d *source.Directive) (string, string, bool) {
		t, ok := parseDuration(d.Arg(0))
		if !ok || t < minimum {
			return "", "must be a duration of at least " + result.Seconds(minimum), false
		}
		return result.Seconds(t), "", true
	})
}

// parseDuration parses an httpd duration: a number of seconds, or a number with the unit ms, s, mi,
// min or h.
func parseDuration(s string) (time.Duration, bool) {
	digits := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz")
	n, err := strconv.Atoi(digits)
	if err != nil || n < 0 || n > maxNumber {
		return 0, false
	}
	unit, known := map[string]time.Duration{"": time.Second, "s": time.Second, "ms": time.Millisecond, "mi": time.Minute,
		"min": time.Minute, "h": time.Hour}[s[len(digits):]]
	return time.Duration(n) * unit, known
}

// flagHandler returns a handler that maps On to whenOn and Off to whenOff.
func flagHandler(kind result.Kind, path, whenOn, whenOff string) handler {
	return valueHandler(kind, path, func(d *source.Directive) (string, string, bool) {
		if isOn(d.Arg(0)) {
			return whenOn, "", true
		} else if isOff(d.Arg(0)) {
			return whenOff, "", true
		}
		return "", "must be On or Off", false
	})
}

// fileHandler returns a handler that copies a file name.
func fileHandler(path string) handler {
	return func(w *walker, d *source.Directive, s scope) outcome {
		return converted(path, w.setGlobal(d, s, path, w.conv.files.FullName(d.Arg(0))))
	}
}

// byHostRole returns a handler that delegates to one of two handlers: the second in virtual hosts
// that receive only MCMP, and the first everywhere else.
func byHostRole(h, workers handler) handler {
	return func(w *walker, d *source.Directive, s scope) outcome {
		if s.host.isMCMPOnly() {
			return workers(w, d, s)
		}
		return h(w, d, s)
	}
}

// accessModule matches the directives of modules that authenticate clients or filter requests.
var accessModule = regexp.MustCompile(`(?i)^(auth|anonymous|sec[a-z]|mellon|shib|oidc|oauth|cas[a-z]|krb|gss|webauth|cosign|tktauth|dos[a-z]|qs_|sslocsp|perl(access|auth)|lua(hook(access|auth|check)|authz)|wsgi(access|auth))`)

// loginAdvice names the replacements for a login that httpd performs.
const loginAdvice = "use forward authentication with a service such as oauth2-proxy, and Keycloak as its broker for SAML, Kerberos or LDAP"

// unknownOutcome returns the report entry of a directive that has no handler. Such a directive is
// always a manual step.
func unknownOutcome(d *source.Directive) outcome {
	name := strings.ToLower(d.Name)
	switch {
	case accessModule.MatchString(name):
		return opened("", "requests are forwarded unless a Require denies them: replace this module with a rule, or for a login, "+loginAdvice)
	case strings.HasPrefix(name, "jk"):
		return opened("", "mod_jk's directives are converted only in a virtual host or <Location>")
	}
	for _, family := range [][2]string{
		{"rewrite", "quorate has no rewrite maps"},
		{"cache", "quorate's cache has no such setting"},
		{"expires", "set Cache-Control with response_headers in a rule for the paths, " +
			"or let the application set its cache lifetimes, as with Tomcat's ExpiresFilter"},
		{"substitute", "quorate does not modify request or response bodies"},
		{"ssl", "quorate has no such TLS setting"},
		{"md", "shared.acme has no such setting"},
	} {
		if strings.HasPrefix(name, family[0]) {
			return manual("", family[1])
		}
	}
	return manual("", "quorate migrate does not recognize this directive")
}

func isIP(s string) bool { _, err := netip.ParseAddr(s); return err == nil }

func portOf(s string) string { _, p, _ := net.SplitHostPort(s); return p }
