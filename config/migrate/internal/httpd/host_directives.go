package httpd

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/oserr"
)

// This file converts the directives of virtual hosts: names, timeouts, limits and mod_remoteip.

func handleServerName(w *walker, d *source.Directive, s scope) outcome {
	for _, n := range d.Args {
		if !isHostName(bareName(n)) && !(n == "*" && d.Is("ServerAlias")) {
			return manual("shared.rules[].hosts", n+": not a valid hostname or host pattern")
		}
	}
	if s.host.mcmp || s.host == w.server.main {
		return needless("")
	}
	return converted("shared.rules[].hosts", "")
}

func handleUseCanonicalName(w *walker, d *source.Directive, _ scope) outcome {
	if isOff(d.Arg(0)) {
		return needless("")
	} else if !isOn(d.Arg(0)) {
		return invalid("On or Off")
	}
	w.conv.Warn("UseCanonicalName applies only to the redirects of rules: other redirects and AJP workers use the host name that the client sent")
	return converted("shared.rules[].to", "")
}

// serverNameVariable stands for %{SERVER_NAME} in a target.
const serverNameVariable = "${server_name}"

// canonicalName returns the name by which httpd refers to a host, or "" if that is the requested name.
func (s *server) canonicalName(h *host) string {
	if isOn(cmp.Or(h.canonical, s.main.canonical)) {
		return bareName(h.serverName)
	}
	return ""
}

// qualifyRedirects completes the targets of redirects with the scheme and name of ServerName, where httpd uses them.
func (s *server) qualifyRedirects(h *host, all []rule) []rule {
	name := s.canonicalName(h)
	scheme, port := "$scheme", ""
	if rest, ok := strings.CutPrefix(h.serverName, "https://"); ok || name != "" {
		port = portOf(strings.TrimPrefix(rest, "http://"))
		if ok {
			scheme = "https"
		}
	}
	for i, r := range all {
		a := *r.act
		if strings.HasPrefix(a.to, "/") && (name != "" || scheme == "https") {
			authority := serverNameVariable
			if port != "" && !source.OneOf(port, "80 443") {
				authority += ":" + port
			}
			a.to = scheme + "://" + authority + a.to
		}
		if rest, ok := strings.CutPrefix(a.to, "$scheme:"); ok { // from %{REQUEST_SCHEME}
			a.to = scheme + ":" + rest
		}
		a.to = strings.ReplaceAll(a.to, serverNameVariable, cmp.Or(name, "$host"))
		if a.to != r.act.to {
			all[i].act = &a
			all[i].enableTemplate(a.to)
		}
	}
	return all
}

func handleKeepAlive(w *walker, d *source.Directive, s scope) outcome {
	w.setScoped(d, s, keyKeepAlive, d.Arg(0))
	if !isOff(d.Arg(0)) {
		return needless("")
	}
	return converted("traffic.limits.requests_per_connection", "")
}

func handleMCMPKeepAliveTimeout(w *walker, d *source.Directive, s scope) outcome {
	t, ok := parseDuration(d.Arg(0))
	if !ok {
		return invalid("a duration")
	}
	note := ""
	if t < time.Minute {
		note = "raised to 60s, because workers keep their MCMP connection open"
	}
	return converted("mcmp.idle_timeout", cmp.Or(w.setGlobal(d, s, "mcmp.idle_timeout", result.Seconds(max(t, time.Minute))), note))
}

// handleRequestReadTimeout converts arguments such as "header=20-40,MinRate=500
// body=20,MinRate=500". With MinRate, httpd extends the body timeout as data arrives, so it becomes
// a minimum rate rather than an idle timeout.
func handleRequestReadTimeout(w *walker, d *source.Directive, s scope) outcome {
	note, kind := "", result.Converted
	for _, arg := range d.Args {
		stage, rest, _ := strings.Cut(strings.ToLower(arg), "=")
		span, options, _ := strings.Cut(rest, ",")
		first, maximum, ranged := strings.Cut(span, "-")
		if ranged {
			first = maximum
		}
		t, ok := parseDuration(first)
		rate, rated := strings.CutPrefix(options, "minrate=")
		isKnownStage := stage == "header" || stage == "body" || stage == "handshake"
		switch {
		case !ok || !isKnownStage:
			kind = result.Manual
			note = arg + ": expected handshake, header or body, with a duration"
		case stage == "header":
			w.setGlobal(d, s, "traffic.timeouts.header", result.Seconds(t))
		case stage == "body" && rated:
			w.setGlobal(d, s, "traffic.body_min_rate", rate+"B/s")
		case stage == "body":
			w.setGlobal(d, s, "traffic.timeouts.body", result.Seconds(t))
		}
	}
	return outcome{kind: kind, path: "traffic.timeouts, traffic.body_min_rate", note: note}
}

// mod_remoteip

func handleRemoteIPHeader(w *walker, d *source.Directive, s scope) outcome {
	s.host.readsForwardedFor = strings.EqualFold(d.Arg(0), "X-Forwarded-For")
	if s.host.readsForwardedFor {
		return w.later(d, func() outcome {
			if len(w.server.trusted) == 0 {
				return manual("traffic.trusted_proxies", "list the networks of the front-end load balancer; until then, access rules see its address instead of the client's")
			}
			w.conv.Warn("workers also receive the addresses of trusted proxies in X-Forwarded-For, after the client's address, and quorate uses the scheme, host and client certificate that those proxies report")
			return converted("traffic.trusted_proxies", "X-Forwarded-For is accepted from trusted proxies")
		})
	}
	return manual("traffic.trusted_proxies", "quorate reads the client address from X-Forwarded-For, not from this header. Configure the front-end load balancer to set X-Forwarded-For; until then, access rules see its address or one that the client chose")
}

// impliesFrontEnd reports whether a directive suggests that httpd runs behind another proxy: the
// directive either reads an X-Forwarded-* header, or sets X-Forwarded-Proto to https on a host
// without TLS.
func impliesFrontEnd(d *source.Directive, h *host) bool {
	args := strings.ToLower(strings.Join(d.Args, " "))
	if d.Is("RequestHeader") {
		return h.d != nil && h.tls.on == nil && strings.Contains(args, "x-forwarded-proto https")
	}
	return strings.Contains(args, "x-forwarded-")
}

func handleRemoteIPProxy(w *walker, d *source.Directive, s scope) outcome {
	var bad []string
	for _, a := range d.Args {
		if n, ok := ipset.Parse(a); ok {
			w.server.trusted = appendNew(w.server.trusted, n.Strings()...)
		} else {
			bad = append(bad, a)
		}
	}
	w.server.trustedAt = d
	s.host.remoteIP = addWords(s.host.remoteIP, d.Args)
	w.server.remoteIP = addWords(w.server.remoteIP, d.Args)
	w.server.trustsExternal = w.server.trustsExternal || source.OneOf(d.Name, "RemoteIPTrustedProxy RemoteIPTrustedProxyList")
	if len(bad) > 0 {
		return manual("traffic.trusted_proxies", strings.Join(bad, " ")+": hostnames are not resolved: use IP addresses or networks")
	}
	return converted("traffic.trusted_proxies", "")
}

// addWords adds words to a sorted set of words.
func addWords(set string, words []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(append(strings.Fields(set), words...)))), " ")
}

// handleRemoteIPProxyList reads trusted proxies from a file of networks or hostnames, in which #
// starts a comment.
func handleRemoteIPProxyList(w *walker, d *source.Directive, s scope) outcome {
	name := w.conv.files.FullName(d.Arg(0))
	text, err := w.conv.files.ReadFile(name)
	if err != nil {
		return manual("traffic.trusted_proxies", name+": "+oserr.WithoutPath(err).Error())
	}
	all := &source.Directive{File: d.File, Line: d.Line, Name: d.Name}
	for l := range strings.Lines(string(text)) {
		l, _, _ = strings.Cut(l, "#")
		all.Args = append(all.Args, strings.Fields(l)...)
	}
	return handleRemoteIPProxy(w, all, s)
}

func handleRemoteIPProxyProtocol(w *walker, d *source.Directive, s scope) outcome {
	s.host.proxyProtocol = isOn(d.Arg(0))
	return converted("traffic.listeners[].proxy_protocol", "accepted only from traffic.trusted_proxies")
}

// handleLimitRequestBody sets the global body limit if the directive is in the main server. In a
// virtual host or <Location>, it adds a rule.
func handleLimitRequestBody(w *walker, d *source.Directive, s scope) outcome {
	n, problem, ok := parseNumber(d, 0, maxNumber)
	if !ok {
		return manual("traffic.limits.body_bytes", problem)
	}
	w.conv.Warn("request body limits now apply to all requests, whereas httpd ignores LimitRequestBody for paths that ProxyPass forwards")
	if s.host == w.server.main && !s.inLocation {
		return converted("traffic.limits.body_bytes", w.setGlobal(d, s, "traffic.limits.body_bytes", result.Size(int64(n))))
	}
	s.section.others = append(s.section.others, ruleWith(d.Where(), match{prefix: "/"}, "body_bytes", result.Size(int64(n))))
	return converted("shared.rules[].body_bytes", "")
}

// handleProxyTimeout converts ProxyTimeout, which httpd applies to workers that have no timeout
// parameter.
func handleProxyTimeout(w *walker, d *source.Directive, s scope) outcome {
	t, ok := parseDuration(d.Arg(0))
	if !ok || t == 0 {
		return invalid("a duration")
	}
	w.setScoped(d, s, keyResponseTimeout, result.Seconds(t))
	return converted(keyResponseTimeout, "")
}

// handleProxyPreserveHost records the value for writePreserveHost, which compares all virtual
// hosts.
func handleProxyPreserveHost(w *walker, d *source.Directive, s scope) outcome {
	if !isOn(d.Arg(0)) && !isOff(d.Arg(0)) {
		return invalid("On or Off")
	}
	s.section.preserveHost = d.Arg(0)
	return copied("upstream.http.preserve_host", "")
}

var slashPolicies = map[string]string{"on": "decode", "off": "reject", "nodecode": "keep"}

func handleAllowEncodedSlashes(w *walker, d *source.Directive, s scope) outcome {
	if slashPolicies[strings.ToLower(d.Arg(0))] == "" {
		return invalid("On, Off or NoDecode")
	}
	s.host.encodedSlashes = d
	return converted("traffic.path.encoded_slash", "virtual hosts do not inherit this directive; if they differ, rules set encoded_slash")
}

// writeEncodedSlash sets the global policy for encoded slashes if all hosts that forward requests
// or serve files agree on it. Otherwise each host with a policy gets a rule.
func (c *converter) writeEncodedSlash(s *server) {
	var policies []string
	var with []*host
	for _, p := range s.ports {
		for _, h := range p.hosts {
			if d := h.encodedSlashes; d != nil {
				with = append(with, h)
				policies = appendNew(policies, slashPolicies[strings.ToLower(d.Arg(0))])
			} else if h.forwardsRequests(s) || slices.ContainsFunc(s.reachableActions(h), func(r rule) bool { return r.act.kind == "files" }) {
				policies = appendNew(policies, "reject")
			}
		}
	}
	for _, h := range with {
		d, actions := h.encodedSlashes, s.reachableActions(h)
		isRaw := func(r rule) bool {
			return isOn(d.Arg(0)) && r.act.kind == "route" && slices.Contains(s.nocanon, r.from)
		}
		for i, r := range actions { // nocanon affects only the requests that no earlier action takes
			if slices.ContainsFunc(actions[i:], func(o rule) bool { return isRaw(o) && o.overlaps(r.match) }) {
				policy := "decode"
				if isRaw(r) {
					policy = "keep"
				}
				h.always = append(h.always, ruleWith(d.Where(), r.match, "encoded_slash", policy))
			}
		}
		if len(policies) == 1 {
			c.Set(d, "traffic.path.encoded_slash", policies[0])
		} else {
			h.always = append(h.always, ruleWith(d.Where(), everything, "encoded_slash", slashPolicies[strings.ToLower(d.Arg(0))]))
		}
	}
}

// handleAllowMethods records the methods that a section allows. A later section replaces them.
func handleAllowMethods(w *walker, d *source.Directive, s scope) outcome {
	s.section.methods = d
	return converted("shared.rules[].methods", "")
}

// writePreserveHost decides which Host header workers receive. If that differs between requests, the
// global setting is turned off, and those with ProxyPreserveHost On get a rule that forwards the
// client's Host header.
func (c *converter) writePreserveHost(s *server) {
	preserved, differs := map[*host][]match{}, false
	for _, p := range s.ports {
		for _, h := range p.hosts {
			var list []match
			for _, in := range s.sectionsInMergeOrder(h) {
				if isOn(in.preserveHost) {
					list = append(list, in.where...)
				} else if in.preserveHost != "" {
					list = without(list, in.where)
				}
			}
			preserved[h] = list
			differs = differs || (h.forwardsRequests(s) && !slices.ContainsFunc(list, func(m match) bool { return m.covers(&everything) }))
		}
	}
	if !differs {
		return
	}
	c.Doc.Set("upstream.http.preserve_host", "false", "ProxyPreserveHost defaults to Off in httpd")
	c.Hint("workers receive their own address in the Host header, as they did from httpd: remove upstream.http.preserve_host to forward the client's Host header")
	for h, list := range preserved {
		for _, m := range list {
			h.preservedHost = append(h.preservedHost, headerChange{from: "ProxyPreserveHost On", action: "set", name: "Host", value: "$host", when: m})
			for _, port := range slices.DeleteFunc(s.portsOf(h), func(port string) bool { return source.OneOf(port, "80 443") }) { // $host has no port
				named, _ := m.intersect(matchWhen(predicate{kind: "header", name: "Host", regex: ":" + port + "$"}))
				h.preservedHost = append(h.preservedHost, headerChange{from: "ProxyPreserveHost On", action: "set", name: "Host", value: "$host:" + port, when: named})
			}
		}
	}
}

// forwardsRequests reports whether a virtual host sends any request to workers. It returns false
// for a host that redirects everything to https, for example.
func (h *host) forwardsRequests(s *server) bool {
	return slices.ContainsFunc(s.reachableActions(h), func(r rule) bool { return r.act.kind == "route" && (s.cluster || !r.isNeutral()) })
}
