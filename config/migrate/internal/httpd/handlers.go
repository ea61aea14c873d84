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
)

// scope is where a directive stands.
type scope struct {
	host         *host
	in           *section     // the innermost one
	located      bool         // it is a Location
	manager      bool         // it is that of the manager page
	registration bool         // it is a Directory that restricts MCMP
	pool         *pool        // of <Proxy balancer://NAME>
	limit        *limit       // of <Limit>
	require      *requirement // of <RequireAll> and its like
}

// walk converts a tree of directives, one after the other.
type walk struct {
	c     *converter
	s     *server
	table map[string]handler // handlers, by name in lower case

	conditions []condition // of the next RewriteRule
	later      []func()    // what needs to know all files
}

// handler converts one directive. It adds at least one line to the report.
type handler func(w *walk, d *source.Directive, s scope)

func (w *walk) all(body []*source.Directive, s scope) error {
	for _, d := range body {
		if d.Is("ProxyRequests") && on(d.Arg(0)) {
			return d.Errorf("ProxyRequests On configures a forward proxy, which cannot be converted: quorate is only a reverse proxy")
		}
		if d.Section {
			if err := w.section(d, s); err != nil {
				return err
			}
			continue
		}
		if w.s.frontEnd == nil && impliesFrontEnd(d, s.host) {
			w.s.frontEnd = d
		}
		h, known := w.table[strings.ToLower(d.Name)]
		if !known {
			h = manual(unknownReason(d))
		}
		h(w, d, s)
	}
	return nil
}

// one writes a value that httpd has for each host, but quorate only once.
func (w *walk) one(d *source.Directive, s scope, path, value string) (note string) {
	first, seen := w.s.once[path]
	if seen && strings.Join(first.Args, " ") != strings.Join(d.Args, " ") {
		note = "differs from the value at " + first.Where() + "; quorate has one global setting, which takes this value"
	}
	w.s.once[path] = d
	w.c.Set(d, path, value)
	return note
}

// Words of httpd for on and off.
func on(s string) bool  { return slices.Contains([]string{"on", "yes", "1"}, strings.ToLower(s)) }
func off(s string) bool { return slices.Contains([]string{"off", "no", "0"}, strings.ToLower(s)) }

// needless: quorate needs no such thing.
func needless(why string) handler {
	return func(w *walk, d *source.Directive, _ scope) { w.c.Note(d, result.Needless, "", why) }
}

// needlessWith dismisses a directive only if each argument is one of the harmless values. Otherwise it is a manual step,
// for the reason why.
func needlessWith(harmless, why string) handler {
	return func(w *walk, d *source.Directive, _ scope) {
		if slices.ContainsFunc(d.Args, func(arg string) bool { return !source.OneOf(arg, harmless) }) {
			w.c.Note(d, result.Manual, "", why)
			return
		}
		w.c.Note(d, result.Needless, "", "")
	}
}

// manual: quorate has no equal.
func manual(why string) handler {
	return func(w *walk, d *source.Directive, _ scope) { w.c.Note(d, result.Manual, "", why) }
}

// wrong reports a value that httpd would refuse, too.
func (w *walk) wrong(d *source.Directive, must string) {
	w.c.Note(d, result.Manual, "", "must be "+must)
}

// value copies or converts one value. If there is no equal, to returns false and says what the
// value must be.
func value(kind result.Kind, path string, to func(d *source.Directive) (value, note string, ok bool)) handler {
	return func(w *walk, d *source.Directive, s scope) {
		v, note, ok := to(d)
		if !ok {
			w.c.Note(d, result.Manual, path, note)
			return
		}
		if other := w.one(d, s, path, v); other != "" {
			if note != "" {
				note += "; "
			}
			note += other
		}
		w.c.Note(d, kind, path, note)
	}
}

func number(d *source.Directive, least, most int) (n int, note string, ok bool) {
	n, err := strconv.Atoi(d.Arg(0))
	if err != nil || n < least || n > most {
		return 0, fmt.Sprintf("must be a number from %d to %d", least, most), false
	}
	return n, "", true
}

const huge = 1<<31 - 1

// count copies a number.
func count(kind result.Kind, path string, least int) handler {
	return value(kind, path, func(d *source.Directive) (string, string, bool) {
		n, note, ok := number(d, least, huge)
		return strconv.Itoa(n), note, ok
	})
}

// wait copies a duration. httpd counts in seconds, or takes ms, s, min and h.
func wait(kind result.Kind, path string, least time.Duration) handler {
	return value(kind, path, func(d *source.Directive) (string, string, bool) {
		t, ok := duration(d.Arg(0))
		if !ok || t < least {
			return "", "must be a duration of at least " + result.Seconds(least), false
		}
		return result.Seconds(t), "", true
	})
}

// duration reads a duration of httpd.
func duration(s string) (time.Duration, bool) {
	digits := strings.TrimRight(s, "abcdefghijklmnopqrstuvwxyz")
	n, err := strconv.Atoi(digits)
	if err != nil || n < 0 || n > huge {
		return 0, false
	}
	unit, known := map[string]time.Duration{"": time.Second, "s": time.Second, "ms": time.Millisecond, "mi": time.Minute,
		"min": time.Minute, "h": time.Hour}[s[len(digits):]]
	return time.Duration(n) * unit, known
}

// toggle converts on and off.
func toggle(kind result.Kind, path, whenOn, whenOff string) handler {
	return value(kind, path, func(d *source.Directive) (string, string, bool) {
		switch {
		case on(d.Arg(0)):
			return whenOn, "", true
		case off(d.Arg(0)):
			return whenOff, "", true
		}
		return "", "must be On or Off", false
	})
}

// users converts a directive with h in hosts for users, and with workers in hosts for workers.
func users(h, workers handler) handler {
	return func(w *walk, d *source.Directive, s scope) {
		if s.host.onlyWorkers() {
			workers(w, d, s)
			return
		}
		h(w, d, s)
	}
}

// serverOnly refuses a directive that stands in a host, as httpd does.
func serverOnly(h handler) handler {
	return func(w *walk, d *source.Directive, s scope) {
		if s.host != w.s.main {
			w.c.Note(d, result.Manual, "", "httpd accepts this directive only outside <VirtualHost>")
			return
		}
		h(w, d, s)
	}
}

// accessModule matches the directives of modules that authenticate clients or filter requests.
var accessModule = regexp.MustCompile(`(?i)^(auth|anonymous|sec[a-z]|mellon|shib|oidc|oauth|cas[a-z]|krb|gss|webauth|cosign|tktauth|dos[a-z]|qs_|sslocsp|perl(access|auth)|lua(hook(access|auth|check)|authz)|wsgi(access|auth))`)

// unknownReason explains why a directive that has no handler is a manual step. Such a directive is never dismissed.
func unknownReason(d *source.Directive) string {
	if accessModule.MatchString(d.Name) {
		return result.NowOpen + "quorate does not authenticate or filter requests as this module did; they are forwarded unless a Require denies them"
	}
	for _, family := range [][2]string{
		{"rewrite", "quorate has no rewrite maps"},
		{"cache", "quorate does not cache responses"},
		{"expires", "set the header with response_headers in a rule"},
		{"substitute", "quorate does not modify request or response bodies"},
		{"ssl", "quorate has no such TLS setting"},
	} {
		if strings.HasPrefix(strings.ToLower(d.Name), family[0]) {
			return family[1]
		}
	}
	return "quorate migrate does not recognize this directive"
}

// isIP says whether s is an address.
func isIP(s string) bool { _, err := netip.ParseAddr(s); return err == nil }

func portOf(s string) string { _, p, _ := net.SplitHostPort(s); return p }
