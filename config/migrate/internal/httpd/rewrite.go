package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// rewriteFlags holds the RewriteRule flags that affect the conversion.
type rewriteFlags struct {
	status       string // HTTP status from the R, F or G flag; "" if the rule generates no response
	proxy        bool
	last         bool     // L, END or PT: the following rules are skipped
	passthrough  bool     // PT: httpd processes the rewritten path as a new URL path
	noCase       bool     // NC flag
	discardQuery bool     // QSD flag
	appendQuery  bool     // QSA flag
	unsupported  string   // the name of a flag that has no equivalent
	effect       string   // the name of a flag that modifies the response: CO, H or T
	variables    []string // assignments of the E flag
}

// deniesAccess reports whether the rule responds with a 4xx status.
func (f *rewriteFlags) deniesAccess() bool { return strings.HasPrefix(f.status, "4") }

func readFlags(text string) (f rewriteFlags) {
	for flag := range strings.SplitSeq(strings.Trim(text, "[]"), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(flag), "=")
		switch strings.ToUpper(name) {
		case "R", "REDIRECT":
			f.status = "302"
			if value != "" {
				f.status, _ = parseStatus(value)
			}
		case "F", "FORBIDDEN":
			f.status = "403"
		case "G", "GONE":
			f.status = "410"
		case "P", "PROXY":
			f.proxy = true
		case "PT", "PASSTHROUGH":
			f.last, f.passthrough = true, true
		case "L", "LAST", "END":
			f.last = true
		case "NC", "NOCASE":
			f.noCase = true
		case "QSD", "QSDISCARD":
			f.discardQuery = true
		case "QSA", "QSAPPEND":
			f.appendQuery = true
		case "S", "SKIP", "C", "CHAIN", "N", "NEXT":
			f.unsupported = strings.ToUpper(name)
		case "CO", "COOKIE", "H", "HANDLER", "T", "TYPE":
			f.effect = strings.ToUpper(name)
		case "E", "ENV":
			f.variables = append(f.variables, value)
		}
	}
	return f
}

// handleRewriteRule defers the conversion of a RewriteRule, because its conditions can depend on
// later directives.
func handleRewriteRule(w *walker, d *source.Directive, s scope) outcome {
	conditions := w.conditions
	w.conditions = nil
	s.host.rewrites = append(s.host.rewrites, d)
	return w.later(d, func() outcome {
		o := w.convertRewrite(d, s, conditions)
		if lost := lostFlags(d); lost != "" && w.server.usesRewriteRules(s.host) {
			access := result.OpenedIf(slices.ContainsFunc(assignmentsOf(d), excludesFromProxy))
			o = outcome{result.Manual, o.path, strings.TrimSuffix(lost+"; "+o.note, "; "), access.With(o.access)}
		}
		note := ""
		if o.kind != result.Needless {
			note = "see the RewriteRule that follows"
		}
		for _, c := range conditions {
			w.conv.Note(c.d, o.kind, o.path, note)
		}
		return o
	})
}

// identityVariable matches the variables of a RewriteCond that identify a client.
var identityVariable = regexp.MustCompile(`(?i)REMOTE_|COOKIE|AUTH|SSL_CLIENT|X-Forwarded-For`)

// divertsSomeClients reports whether a RewriteRule sends clients elsewhere depending on who they are, for example to a
// login page.
func divertsSomeClients(d *source.Directive, conditions []condition) bool {
	f := readFlags(d.Arg(2))
	if f.deniesAccess() || f.proxy || leavesRequestUnchanged(d) {
		return false
	}
	return slices.ContainsFunc(conditions, func(c condition) bool { return identityVariable.MatchString(c.d.Arg(0)) })
}

// lostFlags describes the side effects of a RewriteRule that no rule reproduces. It returns "" if there are none.
func lostFlags(d *source.Directive) string {
	f := readFlags(d.Arg(2))
	if effect := lostEffect(f.variables); effect != "" || f.effect == "" {
		return effect
	}
	return "the flag " + f.effect + " is not converted"
}

// discardConditions reports and drops the pending RewriteCond directives, which no RewriteRule
// follows.
func (w *walker) discardConditions() {
	for _, c := range w.conditions {
		w.conv.Note(c.d, result.Needless, "", "no RewriteRule follows this condition")
	}
	w.conditions = nil
}

func handleRewriteOptions(w *walker, d *source.Directive, s scope) outcome {
	s.host.rewriteOptions = append(s.host.rewriteOptions, d.Args...)
	return needless("see RewriteRule")
}

// rewriteOrder returns the hosts whose RewriteRules apply to the requests for h, in that order.
func (s *server) rewriteOrder(h *host) []*host {
	options := h.rewriteOptions
	if options == nil {
		options = s.main.rewriteOptions
	}
	has := func(list []string, option string) bool {
		return slices.ContainsFunc(list, func(o string) bool { return strings.EqualFold(o, option) })
	}
	inherits := func(own, imposed string) bool {
		isImposed := has(s.main.rewriteOptions, imposed) && !has(options, "IgnoreInherit")
		return h != s.main && (has(options, own) || isImposed)
	}
	switch {
	case inherits("Inherit", "InheritDown"):
		return []*host{h, s.main}
	case inherits("InheritBefore", "InheritDownBefore"):
		return []*host{s.main, h}
	}
	return []*host{h}
}

// usesRewriteRules reports whether the RewriteRules of h apply to any host.
func (s *server) usesRewriteRules(h *host) bool {
	return isOn(cmp.Or(h.rewriteEngine, s.main.rewriteEngine)) ||
		(h == s.main && slices.ContainsFunc(s.hosts, func(o *host) bool { return isOn(o.rewriteEngine) && slices.Contains(s.rewriteOrder(o), h) }))
}

// rewritesAfter returns the RewriteRules that can follow d, in its own host or through inheritance.
func (s *server) rewritesAfter(h *host, d *source.Directive) []*source.Directive {
	others := slices.Clone(h.rewrites[slices.Index(h.rewrites, d)+1:])
	users := []*host{h}
	if h == s.main {
		users = s.hosts
	}
	for _, o := range users {
		if order := s.rewriteOrder(o); len(order) > 1 && order[0] == h {
			others = append(others, order[1].rewrites...)
		}
	}
	return others
}

// convertRewrite adds the rules for a RewriteRule and returns the contents of its report entry.
func (w *walker) convertRewrite(d *source.Directive, s scope, conditions []condition) outcome {
	const key = "shared.rules"
	if !w.server.usesRewriteRules(s.host) {
		return needless("RewriteEngine is off here")
	}
	f, sub := readFlags(d.Arg(2)), d.Arg(1)
	if f.status == "" && !f.proxy && absoluteURL.MatchString(sub) {
		f.status = "302"
	}
	passes := f.status == "" && !f.proxy && sub == "-"
	if passes && f.unsupported == "" && !f.last {
		return needless("this rule only sets variables")
	}
	following := w.server.rewritesAfter(s.host, d)
	f.last = f.last || len(following) == 0
	if n := len(conditions) - 1; n >= 0 && conditionReference.MatchString(sub) {
		conditions[n].captures = !conditions[n].not && !slices.ContainsFunc(conditions, func(c condition) bool { return c.or })
	}
	p, areas, problem := matchRulePattern(d.Arg(0), f.noCase)
	matched, excluded, unmatched, why := w.server.matchConditions(s.host, conditions)
	switch {
	case f.unsupported != "":
		why = "the flag " + f.unsupported + " is not supported: rules cannot be chained, skipped or repeated"
	case problem != "":
		why = problem
	case passes && excluded != nil:
		why = "this exception cannot be expressed as a rule, so the following RewriteRules also apply to these requests"
	}
	// unconverted denies the requests of the rule, unless it only redirects everyone or shows a maintenance page.
	unconverted := func(why string) outcome {
		redirectsEveryone := strings.HasPrefix(f.status, "3") && f.unsupported == "" && !divertsSomeClients(d, conditions)
		showsMaintenancePage := unmatched.variable == fixedFile && f.unsupported == "" && problem == ""
		if redirectsEveryone || showsMaintenancePage {
			return manual(key, why)
		}
		s.host.deny(d.Where(), areas...)
		return closed(key, closedNote(why))
	}
	if why != "" {
		return unconverted(why)
	}
	areas = intersectAll(areas, matched)
	to := p.toTemplate(sub, func(v string) string { return rewriteVariable(v, conditions) })
	var found []rule
	for _, m := range areas {
		r := rule{from: d.Where(), match: m, key: keyAction, except: excluded}
		if passes {
			r.act = &action{kind: "decline"}
		} else if problem := w.setRewriteAction(&r, d, s, &f, &p, to); problem != "" {
			return unconverted(problem)
		}
		found = append(found, r)
	}
	s.host.rewriteRules = append(s.host.rewriteRules, found...)
	for _, r := range found {
		if r.act.target != nil && slices.ContainsFunc(conditions, testsUpgrade) {
			r.act.target.settings.allowUpgrades(d, "websocket")
		}
	}
	switch {
	case len(found) == 0:
		return needless("no request can match this rule")
	case !f.last && strings.HasPrefix(f.status, "3") && slices.ContainsFunc(following, func(o *source.Directive) bool { return !strings.HasPrefix(literalPrefix(o.Arg(0)), "/") }):
		s.host.deny(d.Where(), areas...)
		return closed(key, closedNote("without the flag L, later RewriteRules also process the target of this redirect: add the flag and convert again"))
	case strings.Contains(to, "$host") && !isSubset(w.server.portsOf(s.host), []string{"80", "443"}):
		w.conv.Warn("$host in a redirect target has no port, unlike %%{HTTP_HOST}: %s", d.Where())
	}
	return converted(key, "")
}

var (
	absoluteURL        = regexp.MustCompile(`(?i)^(https?|%\{REQUEST_SCHEME\})\\?:\\?/`)
	conditionReference = regexp.MustCompile(`(^|[^\\])%[1-9]`)
)

// matchRulePattern returns the requests that the pattern of a RewriteRule matches. If the pattern is
// unsupported, it returns the reason and a superset of the requests.
func matchRulePattern(text string, noCase bool) (p pattern, areas []match, problem string) {
	text, not := strings.CutPrefix(text, "!")
	if noCase && !anyPath.MatchString(text) {
		text = "(?i)" + text
	}
	p, problem = readPattern(text)
	switch {
	case not && problem != "":
		return pattern{}, []match{everything}, problem
	case not:
		areas, _ = negate(p.matches()...) // cannot fail for paths
		return pattern{}, areas, ""
	}
	return p, p.matches(), problem
}

// rewriteVariable converts %{NAME} or %N in a substitution. The result starts with %{ if rules have
// no equivalent.
func rewriteVariable(text string, conditions []condition) string {
	if len(text) > 2 {
		return cmp.Or(map[string]string{"%{HTTP_HOST}": "$host", "%{HTTP:HOST}": "$host", "%{SERVER_NAME}": serverNameVariable, "%{REQUEST_SCHEME}": "$scheme",
			"%{REQUEST_URI}": wholePath, "%{QUERY_STRING}": "$query"}[strings.ToUpper(text)], text)
	}
	if n := len(conditions) - 1; n >= 0 && conditions[n].captures {
		return "${match_" + text[1:] + "}"
	}
	return "%{" + text + "}"
}

// setRewriteAction sets the action of r to the effect of a RewriteRule with the given target. If
// rules cannot express that effect, it returns the reason.
func (w *walker) setRewriteAction(r *rule, d *source.Directive, s scope, f *rewriteFlags, p *pattern, to string) (problem string) {
	if f.status != "" && f.status[0] != '3' {
		if !isFixedStatus(f.status) && (f.status < "400" || f.status > "599") {
			return "this status is not converted: write a rule with action: respond"
		}
		r.act = actionForStatus(f.status)
		return ""
	}
	if strings.Contains(to, "%{") || strings.Contains(to, "$${") {
		return "rules have no equivalent of a variable or map in this target"
	}
	address, query, own := strings.Cut(strings.TrimSuffix(to, "?$query"), "?")
	if own && f.appendQuery && !f.discardQuery {
		query = strings.TrimPrefix(query+"&$query", "&")
	}
	if own || f.discardQuery {
		query = "?" + query
	}
	mapped, keep := p.mapPrefix(address, r.match)
	switch {
	case f.proxy:
		_, problem = w.setMappedRoute(r, d, s.host, p, address)
		if problem != "" {
			return problem
		}
	case f.status != "":
		return r.setRedirect(p, f.status, address+query, false)
	case !f.last || !strings.HasPrefix(mapped, "/"):
		return "an internal rewrite is converted only with an absolute path and the flag L, END or PT"
	case f.passthrough:
		if keep {
			mapped = address
		}
		r.match = p.withCaptures(r.match, mapped)
		r.act = &action{kind: "route", passthrough: true, path: mapped}
	case w.server.documentRule(s.host).act.root == "" || s.host.mounts != nil || w.server.cluster:
		return "without the flag PT, the target is a local file: add the flag if a worker serves it, and convert again"
	case startsInFileSystem(mapped, w.server.documentRule(s.host).act.root):
		return "httpd reads the target as a file name if its first directory exists in the root of the file system, and otherwise as a URL path: use an Alias and convert again"
	default:
		return r.setFiles(w.server.documentRule(s.host).act.root+mapped, keep)
	}
	r.match, r.act.query = p.withCaptures(r.match, query), query
	return ""
}

// startsInFileSystem reports whether the first segment of a path is a usual directory in the root of
// the file system, or the one that contains the DocumentRoot.
func startsInFileSystem(path, documentRoot string) bool {
	const usual = "bin boot data dev etc home lib media mnt opt proc root run sbin srv sys tmp usr var"
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains(strings.Fields(usual), first) || strings.HasPrefix(documentRoot+"/", "/"+first+"/")
}

// resolvePassthroughs gives each RewriteRule with the PT flag the action that the other rules have
// for its target. If that takes more than one rule, the requests are rejected.
func (s *server) resolvePassthroughs(h *host, rewrites, others []rule) []rule {
	for i, r := range rewrites {
		if !r.act.passthrough {
			continue
		}
		target := r.act.rewrittenPaths()
		next := others[slices.IndexFunc(others, func(o rule) bool { return o.overlaps(target) })] // the last rule matches everything
		covered := next.covers(&target)
		next, _ = next.narrowTo(target)
		a := *next.act
		overlapsOriginal := func(m match) bool { return r.overlaps(m) && !r.excludesPrefix(m.path+m.prefix) }
		mapsToDirectory := a.kind == "files" && target.path == ""
		servesPathUnchanged := a.path == "" && !source.OneOf(a.kind, "redirect respond") && !mapsToDirectory
		forwardsOriginalPath := slices.Contains(s.nocanon, next.from)
		hasSingleHandler := func() bool {
			if !covered || !servesPathUnchanged || forwardsOriginalPath {
				return false
			}
			// httpd tests these rules against either path.
			competing := slices.Concat(s.locatedProxies(h), s.lateRules(h), h.unmounted, s.main.unmounted)
			return !slices.ContainsFunc(competing, func(o rule) bool { return o.overlaps(target) || overlapsOriginal(o.match) })
		}
		// httpd applies the sections of the rewritten path. quorate applies those of the original path, and the
		// access rules of the rewritten path, unless the path changes again.
		treatsPathsDifferently := func(in *section) bool {
			changes := slices.Concat(in.request, in.response)
			before := slices.ContainsFunc(in.where, overlapsOriginal)
			// A <Proxy> section leaves out the paths of RewriteRules, so it can miss the rewritten path.
			missed := in.group < groupLocation && a.kind == "route" && slices.ContainsFunc(rewrites, func(o rule) bool { return o.overlaps(target) })
			after := missed || slices.ContainsFunc(in.where, target.overlaps)
			hasRules := changes != nil || in.others != nil || in.actions != nil
			hasSettings := in.preserveHost != "" || in.indexes != nil || in.fallback != nil
			if hasRules || hasSettings {
				if !before && !after {
					return false
				}
				coversBoth := in.covers(&r.match) && in.covers(&target)
				return !coversBoth || slices.ContainsFunc(changes, headerChange.testsPath)
			}
			skipsAccessRules := in.access != nil && (a.replace != "" || missed)
			return skipsAccessRules && after && !in.covers(&r.match)
		}
		switch {
		case next.testsRegistry():
			r.problem = "these requests now receive 404, because the target depends on what the workers register. " +
				"For an application, add ProxyPass " + target.base() + " balancer://NAME" + target.base() + ", with its balancer (by default, " + s.defaultBalancer + "). " +
				"Otherwise add ProxyPass " + target.base() + " !. Then convert again"
		case !hasSingleHandler():
			r.problem = "these requests now receive 404, because no single ProxyPass, JkMount or Alias handles the rewritten paths: use the P flag"
		case slices.ContainsFunc(s.sectionsInMergeOrder(h), treatsPathsDifferently):
			r.problem = "these requests now receive 404, because the original and the rewritten paths are configured differently: configure the original paths, and use the P flag"
		case a.replace == "" || target.path != "":
			a.path, a.replace = cmp.Or(a.replace, r.act.path), ""
		default:
			a.path = strings.TrimSuffix(a.replace, "/") + pathAfterPrefix(r.act.path, target.prefix)
			a.replace = ""
		}
		a.query = r.act.query
		a.rewrite = ""
		if a.kind == "route" {
			a.rewrite = "false"
		}
		if r.problem != "" || !a.forwards() {
			a = action{kind: "reject"}
		}
		r.checksNewPath = a.path == r.act.path
		r.act, r.via = &a, next.via
		rewrites[i] = r
	}
	return rewrites
}
