package httpd

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// Directives of hosts: names, time-outs, limits, the client's address.

func names(w *walk, d *source.Directive, s scope) {
	for _, n := range d.Args {
		if !isHostName(bareName(n)) {
			w.c.Note(d, result.Manual, "shared.rules[].hosts", n+": only hostnames and wildcards of the form *.DOMAIN are supported")
			return
		}
	}
	if s.host.mcmp || s.host == w.s.main {
		w.c.Note(d, result.Needless, "", "")
		return
	}
	w.c.Note(d, result.Converted, "shared.rules[].hosts", "")
}

func keepAlive(w *walk, d *source.Directive, s scope) {
	if !off(d.Arg(0)) {
		w.c.Note(d, result.Needless, "", "")
		return
	}
	w.s.closes = d
	w.c.Note(d, result.Converted, "traffic.limits.requests_per_connection", "")
}

func workerKeepAlive(w *walk, d *source.Directive, s scope) {
	t, ok := duration(d.Arg(0))
	if !ok {
		w.wrong(d, "a duration")
		return
	}
	note := ""
	if t < time.Minute {
		t, note = time.Minute, "raised to 60s, because workers keep their MCMP connection open"
	}
	if other := w.one(d, s, "mcmp.idle_timeout", result.Seconds(t)); other != "" {
		note = other
	}
	w.c.Note(d, result.Converted, "mcmp.idle_timeout", note)
}

// readTimeout converts header=20-40,MinRate=500 body=20,MinRate=500. With a rate the time grows with what comes, so it is
// no limit for a pause.
func readTimeout(w *walk, d *source.Directive, s scope) {
	note, kind := "", result.Converted
	for _, arg := range d.Args {
		stage, rest, _ := strings.Cut(strings.ToLower(arg), "=")
		span, options, _ := strings.Cut(rest, ",")
		first, most, ranged := strings.Cut(span, "-")
		if ranged {
			first = most
		}
		t, ok := duration(first)
		rate, rated := strings.CutPrefix(options, "minrate=")
		switch {
		case !ok || stage != "header" && stage != "body" && stage != "handshake":
			kind, note = result.Manual, arg+": expected handshake, header or body, with a duration"
		case stage == "header":
			w.one(d, s, "traffic.timeouts.header", result.Seconds(t))
		case stage == "body" && rated:
			w.one(d, s, "traffic.body_min_rate", rate+"B/s")
		case stage == "body":
			w.one(d, s, "traffic.timeouts.body", result.Seconds(t))
		}
	}
	w.c.Note(d, kind, "traffic.timeouts, traffic.body_min_rate", note)
}

// The client's address.

func remoteHeader(w *walk, d *source.Directive, _ scope) {
	if strings.EqualFold(d.Arg(0), "X-Forwarded-For") {
		w.later = append(w.later, func() {
			if len(w.s.trusted) == 0 {
				w.c.Note(d, result.Manual, "traffic.trusted_proxies", "list the networks of the front-end load balancer; until then, access rules see its address instead of the client's")
				return
			}
			w.c.Note(d, result.Converted, "traffic.trusted_proxies", "X-Forwarded-For is accepted from trusted proxies")
			w.c.Warn("workers also receive the addresses of trusted proxies in X-Forwarded-For, after the client's address")
		})
		return
	}
	w.c.Note(d, result.Manual, "traffic.trusted_proxies", result.NowOpen+"quorate reads the client address from X-Forwarded-For, not from this header. "+
		"Configure the front-end load balancer to set X-Forwarded-For; until then, access rules see its address or one that the client chose")
}

// impliesFrontEnd reports whether a directive only makes sense behind another proxy: it reads a forwarding header, or
// claims https on a host without TLS.
func impliesFrontEnd(d *source.Directive, h *host) bool {
	args := strings.ToLower(strings.Join(d.Args, " "))
	if d.Is("RequestHeader") {
		return h.d != nil && h.tls.on == nil && strings.Contains(args, "x-forwarded-proto https")
	}
	return strings.Contains(args, "x-forwarded-")
}

func remoteProxies(w *walk, d *source.Directive, _ scope) {
	var bad []string
	for _, a := range d.Args {
		if p, ok := ipset.ReadOne(a); ok {
			if !slices.Contains(w.s.trusted, p) {
				w.s.trusted = append(w.s.trusted, p)
			}
		} else {
			bad = append(bad, a)
		}
	}
	w.s.trusts = d
	if len(bad) > 0 {
		w.c.Note(d, result.Manual, "traffic.trusted_proxies", strings.Join(bad, " ")+": hostnames are not resolved: use IP addresses or networks")
		return
	}
	w.c.Note(d, result.Converted, "traffic.trusted_proxies", "")
}

// remoteList reads a file with one network or name a line, and comments after #.
func remoteList(w *walk, d *source.Directive, s scope) {
	name := w.c.files.FullName(d.Arg(0))
	text, err := w.c.files.ReadFile(name)
	if err != nil {
		w.c.Note(d, result.Manual, "traffic.trusted_proxies", name+": "+source.Cause(err).Error())
		return
	}
	all := &source.Directive{File: d.File, Line: d.Line, Name: d.Name}
	for l := range strings.Lines(string(text)) {
		l, _, _ = strings.Cut(l, "#")
		all.Args = append(all.Args, strings.Fields(l)...)
	}
	remoteProxies(w, all, s)
}

func remoteProtocol(w *walk, d *source.Directive, s scope) {
	s.host.proxy = on(d.Arg(0))
	w.c.Note(d, result.Converted, "traffic.listeners[].proxy_protocol", "accepted only from traffic.trusted_proxies")
}

// bodyLimit converts LimitRequestBody: that of the main server is for all, others are for their host or Location.
func bodyLimit(w *walk, d *source.Directive, s scope) {
	n, problem, ok := number(d, 0, huge)
	if !ok {
		w.c.Note(d, result.Manual, "traffic.limits.body_bytes", problem)
		return
	}
	w.c.Warn("request body limits now apply to all requests, whereas httpd ignores LimitRequestBody for paths that ProxyPass forwards")
	if s.host == w.s.main && !s.located {
		w.c.Note(d, result.Converted, "traffic.limits.body_bytes", w.one(d, s, "traffic.limits.body_bytes", result.Size(int64(n))))
		return
	}
	s.in.others = append(s.in.others, saying(d.Where(), match{prefix: "/"}, "body_bytes", result.Size(int64(n))))
	w.c.Note(d, result.Converted, "shared.rules[].body_bytes", "")
}

// proxyTimeout converts ProxyTimeout. It is for workers that say no time themselves.
func proxyTimeout(w *walk, d *source.Directive, s scope) {
	t, ok := duration(d.Arg(0))
	if !ok || t == 0 {
		w.wrong(d, "a duration")
		return
	}
	if s.host == w.s.main && !s.located {
		w.s.proxyWaits = d
		w.c.Note(d, result.Converted, "upstream.response_timeout_default", w.one(d, s, "upstream.response_timeout_default", result.Seconds(t)))
		return
	}
	s.in.others = append(s.in.others, saying(d.Where(), match{prefix: "/"}, "response_timeout", result.Seconds(t)))
	w.c.Note(d, result.Converted, "shared.rules[].response_timeout", "also overrides the timeout of individual workers")
}

// preservesHost converts ProxyPreserveHost. Hosts may differ, so all are looked at in the end.
func preservesHost(w *walk, d *source.Directive, s scope) {
	if !on(d.Arg(0)) && !off(d.Arg(0)) {
		w.wrong(d, "On or Off")
		return
	}
	s.host.preserve = d.Arg(0)
	w.c.Note(d, result.Copied, "upstream.http.preserve_host", "")
}

// encodedSlashes converts AllowEncodedSlashes. quorate has one value for all hosts, so it is the strictest one.
func encodedSlashes(w *walk, d *source.Directive, s scope) {
	value, known := map[string]string{"on": "decode", "off": "reject", "nodecode": "keep"}[strings.ToLower(d.Arg(0))]
	if !known {
		w.wrong(d, "On, Off or NoDecode")
		return
	}
	s.host.slashes = value
	w.later = append(w.later, func() {
		const key = "traffic.path.encoded_slash"
		for _, h := range w.s.hosts {
			if !h.mcmp && cmp.Or(h.slashes, "reject") != value && h.forwards(w.s) { // hosts do not inherit it
				w.c.Note(d, result.Manual, key, "omitted: quorate has one global setting, and the virtual hosts use different values")
				return
			}
		}
		w.c.Note(d, result.Converted, key, w.one(d, s, key, value))
	})
}

// allowMethods converts AllowMethods: all others get 405.
func allowMethods(w *walk, d *source.Directive, s scope) {
	if strings.EqualFold(d.Arg(0), "reset") {
		w.c.Note(d, result.Needless, "", "")
		return
	}
	for _, m := range s.in.where {
		s.host.refusals = append(s.host.refusals, rule{from: d.Where(), match: m, key: keyAction, act: &action{kind: "reject", status: "405"},
			except: []match{{prefix: "/", methods: withHead(d.Args)}}})
	}
	w.c.Note(d, result.Converted, "shared.rules[].methods", "")
}

// hostHeader decides which Host workers get. Where hosts differ, rules give those with ProxyPreserveHost the client's.
func (c *converter) hostHeader(s *server) {
	var keep, own []*host
	for _, p := range s.ports {
		for _, h := range p.hosts {
			if on(cmp.Or(h.preserve, s.main.preserve)) {
				keep = append(keep, h)
			} else if h.forwards(s) {
				own = append(own, h)
			}
		}
	}
	if len(own) == 0 {
		return
	}
	c.Doc.Set("upstream.http.preserve_host", "false", "ProxyPreserveHost defaults to Off in httpd")
	c.Hint("workers receive their own address in the Host header, as they did from httpd: remove upstream.http.preserve_host to forward the client's Host header")
	for _, h := range keep {
		if !slices.ContainsFunc(h.top.request, func(r change) bool { return strings.EqualFold(r.name, "Host") }) {
			h.top.request = append(h.top.request, change{from: "ProxyPreserveHost On", how: "set", name: "Host", value: "$host"})
		}
	}
}

// forwards says whether a host sends requests to workers. One that leads all of them to https does not.
func (h *host) forwards(s *server) bool {
	for _, r := range s.actions(h) {
		all := len(r.except) == 0 && r.covers(&match{prefix: "/", scheme: "http"})
		switch {
		case r.key == keyToHTTPS && all && h.tls.on == nil:
			return false
		case r.act == nil:
		case r.act.kind != "route" && all:
			return false
		case r.act.kind == "route" && (s.cluster || !r.isNeutral()):
			return true
		}
	}
	return s.cluster
}
