package httpd

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the directives of mod_manager, mod_proxy_cluster and mod_advertise.

// handleEnableMCMPReceive adds a report entry only for a duplicate EnableMCMPReceive.
// writeListeners adds the entry for the directive that takes effect.
func handleEnableMCMPReceive(w *walker, d *source.Directive, s scope) outcome {
	if s.host.mcmpDirective != d {
		return needless("duplicate directive")
	}
	return reportedElsewhere
}

func handleCreateBalancers(w *walker, d *source.Directive, _ scope) outcome {
	switch w.server.createBalancers = d; d.Arg(0) {
	case "0":
		return needless("every virtual host routes requests")
	case "1":
		return converted("shared.rules", "only paths with a ProxyPass are routed")
	case "2":
		return needless("virtual hosts with a ProxyPass route requests; if none has one, all of them do")
	default:
		return invalid("0, 1 or 2")
	}
}

// upperLimitHandler returns a handler that copies a limit only if it exceeds the minimum argument,
// which is quorate's default. httpd's limits are totals over all workers, and quorate's are only
// upper bounds, so nothing is gained by lowering them.
func upperLimitHandler(path string, minimum int) handler {
	return func(w *walker, d *source.Directive, s scope) outcome {
		n, note, ok := parseNumber(d, 1, maxNumber)
		switch {
		case !ok:
			return manual(path, note)
		case n <= minimum:
			return converted(path, fmt.Sprintf("the default of %d is sufficient", minimum))
		default:
			return converted(path, w.setGlobal(d, s, path, strconv.Itoa(n)))
		}
	}
}

func sizeHandler(path string, times, minimum int) handler {
	return valueHandler(result.Converted, path, func(d *source.Directive) (string, string, bool) {
		n, note, ok := parseNumber(d, 0, maxNumber)
		if n == 0 {
			return "0", note, ok
		}
		return result.Size(max(int64(n)*int64(times), int64(minimum))), note, ok
	})
}

func (w *walker) allowUpgrades(d *source.Directive, protocols ...string) {
	if w.server.upgrades = appendNew(w.server.upgrades, protocols...); !slices.Equal(w.server.upgrades, []string{"websocket"}) {
		w.conv.Doc.List("upstream.upgrade.protocols", w.server.upgrades, d.Where())
	}
}

func handleWSUpgradeHeader(w *walker, d *source.Directive, _ scope) outcome {
	switch strings.ToUpper(d.Arg(0)) {
	case "":
		return invalid("a protocol name")
	case "*", "ANY", "NONE":
		w.allowUpgrades(d, "*")
	default:
		w.allowUpgrades(d, strings.FieldsFunc(d.Arg(0), func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return converted("upstream.upgrade.protocols", "")
}

func handleLBStatusRecalTime(w *walker, d *source.Directive, s scope) outcome {
	t, ok := parseDuration(d.Arg(0))
	if !ok {
		return invalid("a number of seconds")
	}
	t = max(t, time.Second)
	note := w.setGlobal(d, s, "upstream.health.interval", result.Seconds(t))
	w.setGlobal(d, s, "upstream.health.remove_after", result.Seconds(60*t))
	return outcome{result.Copied, "upstream.health.interval, .remove_after", note}
}

func parseErrorStatus(d *source.Directive) (string, string, bool) {
	n, note, ok := parseNumber(d, 400, 599)
	return strconv.Itoa(n), note, ok
}

func handleHealthCheckTemplate(w *walker, d *source.Directive, s scope) outcome {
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
			w.setGlobal(d, s, "upstream.health.probe", probe)
		case "hcinterval":
			t, ok := parseDuration(v)
			if !ok || t < time.Second {
				complain("hcinterval=%s: must be a duration of at least 1s", v)
				continue
			}
			w.setGlobal(d, s, "upstream.health.interval", result.Seconds(t))
		case "hcfails":
			w.setGlobal(d, s, "upstream.health.fails", v)
		case "hcpasses":
			if v != "1" {
				complain("hcpasses=%s: quorate requires only one successful health check", v)
			}
		case "hcuri":
			w.setGlobal(d, s, "upstream.health.path", v)
		default:
			complain("%s: health checks have no such setting", arg)
		}
	}
	return outcome{kind, "upstream.health", note}
}

// mod_advertise

func handleServerAdvertise(w *walker, d *source.Directive, s scope) outcome {
	if isOff(d.Arg(0)) {
		w.server.advertiseOff = true
		w.conv.Doc.Remove("mcmp.advertise.enabled")
		return converted("mcmp.advertise.enabled", "")
	}
	w.enableAdvertising(d)
	if to := d.Arg(1); to != "" {
		if _, rest, ok := strings.Cut(to, "://"); ok {
			to = rest
		}
		w.setGlobal(d, s, "mcmp.advertise.address", to)
	}
	return converted("mcmp.advertise.enabled", "")
}

// enableAdvertising turns advertisements on. httpd advertises if any mod_advertise directive is
// present, unless ServerAdvertise is Off.
func (w *walker) enableAdvertising(d *source.Directive) {
	if !w.server.advertiseOff {
		w.conv.Set(d, "mcmp.advertise.enabled", "true")
	}
}

func handleAdvertiseGroup(w *walker, d *source.Directive, s scope) outcome {
	group, port := d.Arg(0), ""
	if h, p, err := net.SplitHostPort(group); err == nil {
		group, port = h, p
	}
	if !isIP(group) {
		return invalid("an IP address with an optional port")
	}
	w.enableAdvertising(d)
	note := w.setGlobal(d, s, "mcmp.advertise.group", group)
	if port != "" {
		w.setGlobal(d, s, "mcmp.advertise.port", port)
	}
	return converted("mcmp.advertise.group, .port", note)
}

// handleAdvertiseFrequency converts an interval of the form "s", "s.ms" or "s,ms". The part after
// the separator is a number of milliseconds, not a decimal fraction.
func handleAdvertiseFrequency(w *walker, d *source.Directive, s scope) outcome {
	whole, ms, _ := strings.Cut(strings.Replace(d.Arg(0), ",", ".", 1), ".")
	a, err := strconv.Atoi(whole)
	b, berr := strconv.Atoi(cmp.Or(ms, "0"))
	if err != nil || berr != nil || a < 0 || b < 0 || a+b == 0 {
		return invalid("a number of seconds, optionally followed by a dot and milliseconds")
	}
	w.enableAdvertising(d)
	note := w.setGlobal(d, s, "mcmp.advertise.interval", result.Seconds(time.Duration(a)*time.Second+time.Duration(b)*time.Millisecond))
	return converted("mcmp.advertise.interval", note)
}

func handleAdvertiseSecurityKey(w *walker, d *source.Directive, _ scope) outcome {
	w.enableAdvertising(d)
	w.conv.Secret(d, "mcmp.advertise.security_key_file", "advertise-key", d.Arg(0))
	return reportedElsewhere
}

func handleAdvertiseBindAddress(w *walker, d *source.Directive, _ scope) outcome {
	w.enableAdvertising(d)
	port := portOf(d.Arg(0))
	if port != "" && port != "23364" {
		return manual("", "quorate sends advertisements from an ephemeral port")
	}
	return needless("mcmp.advertise.interfaces selects the interfaces for advertisements")
}
