package httpd

import (
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the ways in which httpd forwards WebSockets and other upgraded connections.

// allowUpgrades adds to the protocols to which the requests of a scope can upgrade.
func (all *settings) allowUpgrades(d *source.Directive, protocols ...string) {
	all.set(d, keyUpgrades, strings.Join(appendNew(strings.Fields((*all)[keyUpgrades].value), protocols...), " "))
}

func handleEnableWsTunnel(w *walker, d *source.Directive, _ scope) outcome {
	w.server.clusterSettings.allowUpgrades(d, "websocket")
	return copied(keyUpgrades, "")
}

func handleWSUpgradeHeader(w *walker, d *source.Directive, _ scope) outcome {
	switch strings.ToUpper(d.Arg(0)) {
	case "":
		return invalid("a protocol name")
	case "*", "ANY", "NONE":
		w.server.clusterSettings.allowUpgrades(d, "*")
	default:
		w.server.clusterSettings.allowUpgrades(d, strings.FieldsFunc(d.Arg(0), func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	return converted(keyUpgrades, "")
}

func testsUpgrade(c condition) bool { return c.variable == "HTTP:UPGRADE" && !c.not }

// mergeWebSocketBalancers merges each balancer of ws:// members into the AJP balancer of the same
// host and the same servers. As separate workers, they could not have the same routes, so a
// WebSocket would not reach the server of its session.
func mergeWebSocketBalancers(views []*balancer) {
	for _, sockets := range views {
		if len(sockets.members) == 0 || slices.ContainsFunc(sockets.members, func(m *member) bool { return !m.isWebSocket() }) {
			continue
		}
		var partners []*balancer
		for _, p := range sockets.host.views {
			if p.connectorsIn(sockets) != nil && !slices.Contains(partners, p.written()) {
				partners = append(partners, p.written())
			}
		}
		if len(partners) != 1 {
			continue
		}
		pages, connectors := partners[0], partners[0].connectorsIn(sockets)
		if pages.connectors == nil || slices.Equal(pages.connectors, connectors) {
			pages.connectors = connectors
			sockets.mergeInto(pages)
		}
	}
}

// connectorsIn returns, for each AJP member of p, the URL of the member of another balancer with the
// same route and host name. It returns nil unless all members of both balancers form such pairs.
func (p *balancer) connectorsIn(sockets *balancer) (urls []string) {
	sharesCookie := p.sticky.value != "" && p.sticky.value == sockets.sticky.value
	if len(p.members) != len(sockets.members) || p.base != sockets.base || !sharesCookie {
		return nil
	}
	for _, m := range p.members {
		i := slices.IndexFunc(sockets.members, func(o *member) bool {
			return o.route == m.route && o.hostname() == m.hostname() && o.disabled == m.disabled
		})
		routeCanBeName := workerName.MatchString(m.route) && !strings.Contains(m.route, ".")
		if i < 0 || !strings.HasPrefix(m.url, "ajp:") || !routeCanBeName {
			return nil
		}
		urls = append(urls, sockets.members[i].url)
	}
	return urls
}

func (m *member) hostname() string {
	u, _ := url.Parse(m.url) // parseMember has parsed it
	return u.Hostname()
}

// convertUpgradeRewrite converts the mod_rewrite directives of a <Location> if they only forward
// its WebSockets, and returns the directives that remain. In a section, mod_rewrite matches the
// pattern against the worker's URL, so only a pattern for all paths has an equivalent.
func (w *walker) convertUpgradeRewrite(body []*source.Directive, s scope) (rest []*source.Directive) {
	rewrites, rest := partitionDirectives(body, func(d *source.Directive) bool { return strings.HasPrefix(strings.ToLower(d.Name), "rewrite") })
	last := len(rewrites) - 1
	if last < 2 {
		return body
	}
	enablesEngine := rewrites[0].Is("RewriteEngine") && isOn(rewrites[0].Arg(0))
	hasOtherDirectives := slices.ContainsFunc(rewrites[1:last], func(d *source.Directive) bool { return !d.Is("RewriteCond") })
	if !enablesEngine || hasOtherDirectives || !forwardsAllToWebSocket(rewrites[last]) {
		return body
	}
	var conditions []condition
	for _, d := range rewrites[1:last] {
		conditions = append(conditions, readRewriteCond(d, s).withFlags(d))
	}
	d := rewrites[last]
	matched, excluded, _, why := w.server.matchConditions(s.host, conditions)
	if why != "" || excluded != nil || !slices.ContainsFunc(conditions, testsUpgrade) {
		return body
	}
	p, _ := readPattern(d.Arg(0))
	f := readFlags(d.Arg(2))
	to := p.toTemplate(d.Arg(1), func(v string) string { return rewriteVariable(v, conditions) })
	var found []rule
	for _, m := range intersectAll(s.section.where, matched) {
		r := rule{from: d.Where(), match: m, key: keyAction}
		problem := w.setRewriteAction(&r, d, s, &f, &p, to)
		if problem != "" {
			return body
		}
		found = append(found, r)
	}
	s.section.upgrades = found
	for _, d := range rewrites {
		w.conv.Note(d, result.Converted, "shared.rules", "")
	}
	return rest
}

// forwardsAllToWebSocket reports whether d is a RewriteRule that only proxies every path to a ws:// or wss:// URL.
func forwardsAllToWebSocket(d *source.Directive) bool {
	f, to := readFlags(d.Arg(2)), strings.ToLower(d.Arg(1))
	onlyProxies := f.proxy && f.status+f.unsupported+lostFlags(d) == ""
	isWebSocketURL := strings.HasPrefix(to, "ws://") || strings.HasPrefix(to, "wss://")
	matchesAllPaths := d.Is("RewriteRule") && anyPath.MatchString(d.Arg(0))
	hasFixedTarget := isWebSocketURL && !strings.Contains(to, "$")
	return matchesAllPaths && onlyProxies && hasFixedTarget
}
