package httpd

import (
	"cmp"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// Directives of mod_manager, mod_proxy_cluster and mod_advertise.

// receives is for EnableMCMPReceive. The report has a line for it with the listeners.
func receives(w *walk, d *source.Directive, s scope) {
	if s.host.receives != d {
		w.c.Note(d, result.Needless, "", "duplicate directive")
	}
}

// atLeast copies a limit only if it is larger than the default, because httpd counts all workers
// together, and quorate's numbers are only upper limits.
func atLeast(path string, least int) handler {
	return func(w *walk, d *source.Directive, s scope) {
		n, note, ok := number(d, 1, huge)
		switch {
		case !ok:
			w.c.Note(d, result.Manual, path, note)
		case n <= least:
			w.c.Note(d, result.Converted, path, fmt.Sprintf("the default of %d is sufficient", least))
		default:
			w.c.Note(d, result.Converted, path, w.one(d, s, path, strconv.Itoa(n)))
		}
	}
}

func bytesOf(path string, times, least int) handler {
	return value(result.Converted, path, func(d *source.Directive) (string, string, bool) {
		n, note, ok := number(d, 0, huge)
		if n == 0 {
			return "0", note, ok
		}
		return result.Size(max(int64(n)*int64(times), int64(least))), note, ok
	})
}

func (w *walk) tunnel(d *source.Directive, protocols []string) {
	w.s.tunnels = d
	if len(protocols) == 1 && protocols[0] == "websocket" {
		w.c.Doc.Remove("upstream.upgrade.protocols")
		return
	}
	w.c.Doc.List("upstream.upgrade.protocols", protocols, d.Where())
}

func upgradeHeader(w *walk, d *source.Directive, _ scope) {
	switch strings.ToUpper(d.Arg(0)) {
	case "":
		w.wrong(d, "a protocol name")
		return
	case "*", "ANY", "NONE":
		w.tunnel(d, []string{"*"})
	default:
		w.tunnel(d, strings.FieldsFunc(d.Arg(0), func(r rune) bool { return r == ',' || r == ' ' }))
	}
	w.c.Note(d, result.Converted, "upstream.upgrade.protocols", "")
}

func recalculation(w *walk, d *source.Directive, s scope) {
	t, ok := duration(d.Arg(0))
	if !ok {
		w.wrong(d, "a number of seconds")
		return
	}
	t = max(t, time.Second)
	note := w.one(d, s, "upstream.health.interval", result.Seconds(t))
	w.one(d, s, "upstream.health.remove_after", result.Seconds(60*t))
	w.c.Note(d, result.Copied, "upstream.health.interval, .remove_after", note)
}

func status(d *source.Directive) (string, string, bool) {
	n, note, ok := number(d, 400, 599)
	return strconv.Itoa(n), note, ok
}

func healthTemplate(w *walk, d *source.Directive, s scope) {
	note, kind := "", result.Converted
	complain := func(format string, args ...any) {
		kind, note = result.Manual, strings.TrimPrefix(note+"; "+fmt.Sprintf(format, args...), "; ")
	}
	for _, arg := range d.Args {
		k, v, _ := strings.Cut(arg, "=")
		switch strings.ToLower(k) {
		case "hcmethod":
			probe, known := map[string]string{"cping": "auto", "options": "options", "options11": "options", "get": "get", "get11": "get",
				"head": "head", "head11": "head", "tcp": "tcp", "none": "none"}[strings.ToLower(v)]
			if !known {
				complain("hcmethod=%s: unknown method", v)
				continue
			}
			w.one(d, s, "upstream.health.probe", probe)
		case "hcinterval":
			t, ok := duration(v)
			if !ok || t < time.Second {
				complain("hcinterval=%s: must be a duration of at least 1s", v)
				continue
			}
			w.one(d, s, "upstream.health.interval", result.Seconds(t))
		case "hcfails":
			w.one(d, s, "upstream.health.fails", v)
		case "hcpasses":
			if v != "1" {
				complain("hcpasses=%s: quorate requires only one successful health check", v)
			}
		case "hcuri":
			w.one(d, s, "upstream.health.path", v)
		default:
			complain("%s: health checks have no such setting", arg)
		}
	}
	w.c.Note(d, kind, "upstream.health", note)
}

// Advertising.

func advertises(w *walk, d *source.Directive, s scope) {
	if off(d.Arg(0)) {
		w.s.advertise = d
		w.c.Doc.Remove("mcmp.advertise.enabled")
		w.c.Note(d, result.Converted, "mcmp.advertise.enabled", "")
		return
	}
	w.announce(d)
	if to := d.Arg(1); to != "" {
		if _, rest, ok := strings.Cut(to, "://"); ok {
			to = rest
		}
		w.one(d, s, "mcmp.advertise.address", to)
	}
	w.c.Note(d, result.Converted, "mcmp.advertise.enabled", "")
}

// announce switches announcements on. httpd sends them if there is any of these directives, unless
// one of them is Off.
func (w *walk) announce(d *source.Directive) {
	if a := w.s.advertise; a != nil && a.Is("ServerAdvertise") && off(a.Arg(0)) {
		return
	}
	w.s.advertise = d
	w.c.Set(d, "mcmp.advertise.enabled", "true")
}

func advertiseGroup(w *walk, d *source.Directive, s scope) {
	group, port := d.Arg(0), ""
	if h, p, err := net.SplitHostPort(group); err == nil {
		group, port = h, p
	}
	if !isIP(group) {
		w.wrong(d, "an IP address with an optional port")
		return
	}
	w.announce(d)
	note := w.one(d, s, "mcmp.advertise.group", group)
	if port != "" {
		w.one(d, s, "mcmp.advertise.port", port)
	}
	w.c.Note(d, result.Converted, "mcmp.advertise.group, .port", note)
}

// advertiseFrequency is s, s.ms or s,ms. The part behind the dot or comma is a number of
// milliseconds.
func advertiseFrequency(w *walk, d *source.Directive, s scope) {
	whole, ms, _ := strings.Cut(strings.Replace(d.Arg(0), ",", ".", 1), ".")
	a, err := strconv.Atoi(whole)
	b, berr := strconv.Atoi(cmp.Or(ms, "0"))
	if err != nil || berr != nil || a < 0 || b < 0 || a+b == 0 {
		w.wrong(d, "a number of seconds, optionally followed by a dot and milliseconds")
		return
	}
	w.announce(d)
	note := w.one(d, s, "mcmp.advertise.interval", result.Seconds(time.Duration(a)*time.Second+time.Duration(b)*time.Millisecond))
	w.c.Note(d, result.Converted, "mcmp.advertise.interval", note)
}

func advertiseKey(w *walk, d *source.Directive, _ scope) {
	w.announce(d)
	w.c.Secret(d, "mcmp.advertise.security_key_file", "advertise-key", d.Arg(0))
}

func advertiseBind(w *walk, d *source.Directive, _ scope) {
	w.announce(d)
	port := portOf(d.Arg(0))
	if port != "" && port != "23364" {
		w.c.Note(d, result.Manual, "", "quorate sends advertisements from an ephemeral port")
		return
	}
	w.c.Note(d, result.Needless, "", "mcmp.advertise.interfaces selects the interfaces for advertisements")
}
