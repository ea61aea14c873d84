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

// This file converts the directives of mod_manager, mod_proxy_cluster and mod_advertise.

// handleEnableMCMPReceive adds a report entry only for a duplicate EnableMCMPReceive.
// writeListeners adds the entry for the directive that takes effect.
func handleEnableMCMPReceive(w *walker, d *source.Directive, s scope) outcome {
	if s.host.mcmpDirective != d {
		return needless("duplicate directive")
	}
	return reportedElsewhere
}

// The arguments of CreateBalancers.
const (
	createEverywhere   = "0"
	createNowhere      = "1"
	createInMainServer = "2" // the default
)

func handleCreateBalancers(w *walker, d *source.Directive, _ scope) outcome {
	w.server.createBalancers = d.Arg(0)
	switch d.Arg(0) {
	case createEverywhere:
		return converted("shared.rules", "every host serves the registered applications")
	case createNowhere:
		return converted("shared.rules", "a host serves the applications of the balancers that it names")
	case createInMainServer:
		return converted("shared.rules", "a virtual host with directives of mod_proxy serves only the applications of the balancers that it names")
	default:
		w.server.createBalancers = createNowhere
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

func handleLBStatusRecalTime(w *walker, d *source.Directive, s scope) outcome {
	t, ok := parseDuration(d.Arg(0))
	if !ok {
		return invalid("a number of seconds")
	}
	t = max(t, time.Second)
	w.server.clusterSettings.set(d, "upstream.health.interval", result.Seconds(t))
	note := w.setGlobal(d, s, "upstream.health.remove_after", result.Seconds(60*t))
	return copied("upstream.health.interval, .remove_after", note)
}

func parseErrorStatus(d *source.Directive) (string, string, bool) {
	n, note, ok := parseNumber(d, 400, 599)
	return strconv.Itoa(n), note, ok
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
	areNumbers := err == nil && berr == nil
	isPositive := a >= 0 && b >= 0 && a+b != 0
	if !areNumbers || !isPositive {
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
