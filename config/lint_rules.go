package config

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/internal/lint"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/textfmt"
)

// The warnings in this file concern rules that are valid but probably do not do what was intended.

var variable = regexp.MustCompile(`\$(\{?[a-z_]+\}?|[0-9])`)

// warnIfAny is like warn, for the result of a check that may have found nothing.
func (l *loader) warnIfAny(path, warning string) {
	if warning != "" {
		l.warn(path, warning)
	}
}

// warnOfLiteralPatterns warns about text that other proxies treat as a pattern or a variable, but
// that quorate takes literally.
func (l *loader) warnOfLiteralPatterns(path string, r *Rule) {
	l.warnIfAny(path+".path_prefix", lint.LiteralPath(r.PathPrefix))
	l.warnIfAny(path+".path", lint.LiteralPath(r.Path))
	l.warnIfAny(path+".path_regex", lint.EncodedTarget(r.PathRegex))
	if found := variable.FindString(r.To); found != "" && !r.hasPatterns() {
		l.warn(path+".to", found+" is sent to clients literally, because the rule has neither path_regex nor when; to redirect within the same host, specify only a path")
	}
}

// warnOfLoggedRefusals warns about log: false in a rule whose action never succeeds.
func (l *loader) warnOfLoggedRefusals(path string, r *Rule) {
	alwaysRefuses := r.Action == "reject" || (r.Action == "respond" && r.Status >= 400)
	if alwaysRefuses && r.Log.Given && !r.Log.Value {
		l.warn(path+".log", "has no effect: responses with a status of 400 or above are always logged; to leave these out, use action: respond with status: 204")
	}
}

// RestrictsAccess reports whether the rule denies access to some or all clients.
func (r *Rule) RestrictsAccess() bool {
	limitsNetworks := len(r.AllowClients) > 0 && r.AllowClients[0] != "all"
	needsCredentials := r.ClientCertificate == "required" || r.requiresLogin()
	return r.rejects() || limitsNetworks || needsCredentials
}

// rejects reports whether the rule's action is access control. A fixed error response is, unless it is
// for whole hosts.
func (r *Rule) rejects() bool {
	testsMoreThanHost := slices.ContainsFunc(r.When, func(c Condition) bool { return c.Field != "host" })
	selectsRequests := r.selectsPaths() || testsMoreThanHost || len(r.Clients)+len(r.Methods) > 0
	return r.Action == "reject" || (r.Action == "respond" && r.Status >= 400 && selectsRequests)
}

// warnOfUnprotectedParents warns about rules that restrict everything below a path, but not the
// path itself.
func (l *loader) warnOfUnprotectedParents() {
	rules := l.cfg.Shared.Rules
	closing := scopeIndex{}
	for i := range rules {
		if r := &rules[i]; r.RestrictsAccess() || r.respondsLocally() {
			closing.add(newScope(r, i))
		}
	}
	found := 0
	for i, r := range rules {
		itself, inside := strings.CutSuffix(strings.TrimSuffix(r.PathPrefix, "*"), "/")
		matchesOnlyByPrefix := r.Path == "" && r.PathRegex == ""
		omitsParent := matchesOnlyByPrefix && inside && itself != ""
		if !omitsParent || !r.RestrictsAccess() {
			continue
		}
		r.Path, r.PathPrefix = itself, itself
		if len(closing.covering(newScope(&r, i))) > 0 {
			continue
		}
		found++
		if found <= maxWarnings {
			l.warn(indexPath("shared.rules", i)+".path_prefix", "does not protect "+itself+" itself; use "+itself+", which also covers all paths below it")
		}
	}
}

// warnOfRedirectLoops warns about redirects that lead back to themselves, directly or through other
// redirects.
func (l *loader) warnOfRedirectLoops() {
	const longest = 5 // maximum length of a redirect chain
	t := &l.cfg.Traffic
	secure := len(t.TrustedProxies) > 0 || slices.ContainsFunc(t.Listeners, func(x TrafficListener) bool { return x.TLS != nil })
	rules := l.cfg.Shared.Rules
	acting := scopeIndex{}
	found := 0
	for i := range rules {
		if rules[i].Action != "" {
			acting.add(newScope(&rules[i], i))
		}
	}
	for i := range rules {
		if rules[i].Action != "redirect" {
			continue
		}
		at, away := rules[i].sampleRequest(secure), false
		if rules[i].PathRegex != "" && !rules[i].expandsTarget() { // no path is known to match, so try the target
			at, away = newScope(&rules[i], i).followRedirect(at)
		}
		for hop := range longest {
			by := acting.covering(newScope(&at, 0))
			hasFixedRedirect := len(by) > 0 && by[0].Action == "redirect" && !by[0].expandsTarget()
			if !hasFixedRedirect {
				break
			}
			if hop == 0 && by[0].index != i {
				break // another rule handles the first request
			}
			mayBeForeignHost := away && len(by[0].hosts) == 0
			isUnservedScheme := at.Scheme == "https" && !secure
			if mayBeForeignHost || isUnservedScheme {
				break // the redirect's target URL may belong to another server, so a loop is not certain
			}
			if hop > 0 && by[0].index == i {
				found++
				if found <= maxWarnings {
					l.warn(indexPath("shared.rules", i)+".to", "causes a redirect loop back to this rule")
				}
				break
			}
			at, away = by[0].followRedirect(at)
		}
	}
}

// noteUncheckedPatterns lists the rules for which the other checks are incomplete, because they do
// not compare patterns or expand captures.
func (l *loader) noteUncheckedPatterns() {
	var shadowing, looping, bypassable []string
	rules, lastWithKey := l.cfg.Shared.Rules, map[string]int{}
	for i := range rules {
		for _, k := range rules[i].keysSet() {
			lastWithKey[k.key] = i
		}
	}
	for i := range rules {
		r, name := &rules[i], indexPath("shared.rules", i)
		if !r.hasPatterns() && !slices.ContainsFunc(r.Hosts, ruletext.IsHostPattern) {
			continue
		}
		if (r.respondsLocally() && i < len(rules)-1) || slices.ContainsFunc(r.keysSet(), func(k ruleKey) bool { return lastWithKey[k.key] > i }) {
			shadowing = append(shadowing, name)
		}
		if r.Action == "redirect" && (r.expandsTarget() || len(r.When) > 0) {
			looping = append(looping, name)
		}
		if r.RestrictsAccess() && r.hasPatterns() {
			bypassable = append(bypassable, name)
		}
	}
	note := func(names []string, what string) {
		if len(names) > 0 {
			l.cfg.Notes = append(l.cfg.Notes, textfmt.Some(names, 5)+": patterns or conditions prevent a complete check for "+what+"; test with `quorate why`")
		}
	}
	note(shadowing, "later rules that are shadowed")
	note(looping, "redirect loops")
	note(bypassable, "paths or host names that bypass the restriction")
}

// sampleRequest returns a request that r matches, represented as a rule.
func (r *Rule) sampleRequest(secure bool) Rule {
	path := cmp.Or(r.Path, strings.TrimSuffix(r.PathPrefix, "*"))
	at := Rule{Path: path, PathPrefix: path, Hosts: r.Hosts[:min(1, len(r.Hosts))], Ports: r.Ports[:min(1, len(r.Ports))],
		Clients: r.Clients[:min(1, len(r.Clients))], Methods: []string{"GET"}, Scheme: r.Scheme}
	if len(r.Methods) > 0 && !slices.Contains(r.Methods, "GET") {
		at.Methods = r.Methods[:1]
	}
	if at.Scheme == "" {
		at.Scheme = map[bool]string{true: "https", false: "http"}[secure]
	}
	return at
}

// followRedirect returns the request that a client sends after rule s has redirected it. The at
// argument is the original request. The away result is true if the redirect target includes a host.
func (s *scope) followRedirect(at Rule) (next Rule, away bool) {
	next = at
	path, _, _ := strings.Cut(s.To, "#")
	path, _, _ = strings.Cut(path, "?")
	if u, err := url.Parse(path); err == nil && u.Host != "" {
		path, away = cmp.Or(u.Path, "/"), true
		next.Hosts = []string{strings.ToLower(u.Host)}
		next.Ports = nil
		next.Scheme = cmp.Or(u.Scheme, at.Scheme)
	}
	if rest := strings.TrimPrefix(at.Path, strings.TrimSuffix(s.PathPrefix, "/")); s.KeepPath && strings.HasPrefix(rest, "/") {
		path = strings.TrimSuffix(path, "/") + rest
	}
	if s.Status != 307 && s.Status != 308 {
		next.Methods = []string{"GET"}
	}
	next.Path, next.PathPrefix = path, path
	return next, away
}
