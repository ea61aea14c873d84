package config

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/ruletext"
)

// checkRules validates each of shared.rules, and then warns about how they interact.
func (l *loader) checkRules() {
	rules := l.cfg.Shared.Rules
	for i := range rules {
		l.checkRule(indexPath("shared.rules", i), &rules[i])
	}
	if len(l.errs.List) > 0 {
		return
	}
	l.warnOfShadowedKeys()
	l.warnOfRestrictionsLostForHosts()
	l.warnOfUnprotectedParents()
	l.warnOfRedirectLoops()
	l.noteUncheckedPatterns()
	if !l.cfg.isForCluster() {
		l.cfg.eachUnmet(rules, func(key, _, what string) { l.warn(key, what) })
	}
}

func (l *loader) checkRule(path string, r *Rule) {
	l.checkAction(path, r)
	l.checkFilesAction(path, r)
	l.checkRespondAction(path, r)
	l.checkPatterns(path, r)
	if must := cmp.Or(checkWildcard("path_prefix", r.PathPrefix), checkPathCanMatch(r.PathPrefix)); must != "" && !l.hasError(path+".path_prefix") {
		if r.setsOnlyAction() { // only a warning, because the first release accepted such a rule
			l.warn(path+".path_prefix", must)
		} else {
			l.addError(path+".path_prefix", must, "")
		}
	}
	if r.Path != "" && !ruletext.Within(r.Path, r.PathPrefix) {
		l.addError(path+".path", "is outside path_prefix, so no request can match", "")
	}
	if r.ReplacePrefix != "" && strings.HasSuffix(r.PathPrefix, "*") {
		l.addError(path+".replace_prefix", "requires a path_prefix without *", "")
	}
	switch allowed := path + ".allow_clients"; {
	case len(r.AllowClients) == 0 && l.cfg.positions.contains(allowed) && !l.hasError(allowed):
		l.addError(allowed, "must list at least one network, or be [all] or [none]", "")
	case len(r.AllowClients) > 1 && (slices.Contains(r.AllowClients, "all") || slices.Contains(r.AllowClients, "none")):
		l.addError(allowed, "all and none cannot be combined with other values", "")
	}
	if hosts := path + ".hosts"; !r.setsOnlyAction() {
		l.rejectEmptyList(hosts, len(r.Hosts))
	} else if len(r.Hosts) == 0 && l.cfg.positions.contains(hosts) && !l.hasError(hosts) { // only a warning, because the first release accepted an empty host list
		l.warn(hosts, "an empty list matches all hosts; if that is intended, omit the setting")
	}
	l.rejectEmptyList(path+".ports", len(r.Ports))
	l.rejectEmptyList(path+".methods", len(r.Methods))
	l.rejectEmptyList(path+".clients", len(r.Clients))
	l.checkHeaders(path+".request_headers", &r.RequestHeaders, ruletext.CheckRequestHeader)
	l.checkHeaderFiles(path, r)
	l.checkHeaders(path+".response_headers", &r.ResponseHeaders, ruletext.CheckResponseHeader)
	l.checkForwardingKeys(path, r)
	l.checkMaskedSecrets(path, r)
	l.checkAuth(path+".auth", r.Auth)
	l.checkRateLimit(path+".rate_limit", r.RateLimit)
	l.checkCache(path, r)
	l.warnOfLiteralPatterns(path, r)
	l.warnOfLoggedRefusals(path, r)
	if len(r.keysSet()) == 0 && !l.hasError(path) {
		l.addError(path, "the rule has no effect", "it has only match conditions; add an action or a setting such as allow_clients")
	}
}

// setsOnlyAction reports whether action is the rule's only key, as in all rules of the first
// release.
func (r *Rule) setsOnlyAction() bool {
	isOriginalAction := r.Action == "route" || r.respondsLocally()
	return isOriginalAction && len(r.keysSet()) == 1 && !r.hasPatterns()
}

// rejectEmptyList rejects an explicitly empty matcher list. It would match everything, although its
// author, or the template that generated it, probably meant it to match nothing.
func (l *loader) rejectEmptyList(path string, items int) {
	if items == 0 && l.cfg.positions.contains(path) && !l.hasError(path) {
		l.addError(path, "must not be empty", "omit the setting to match everything")
	}
}

// checkAction checks action and the keys that belong to it.
func (l *loader) checkAction(path string, r *Rule) {
	status := path + ".status"
	switch r.Action {
	case "", "route", "files":
		if l.cfg.positions.contains(status) && r.Status != 404 {
			l.addError(status, "requires action: reject, redirect or respond", "")
		}
	case "reject":
		if r.Status < 400 || r.Status > 599 {
			l.addError(status, "must be between 400 and 599", "")
		}
	case "redirect":
		if !slices.Contains(redirectStatuses, r.Status) {
			l.addError(status, "must be 301, 302, 303, 307 or 308", "")
		}
		if r.To == "" {
			l.addError(path+".to", "is required for a redirect: specify a URL or a path", "")
		}
	}
	if r.Action != "redirect" && r.To != "" {
		l.addError(path+".to", "requires action: redirect", "")
	}
	if r.Action != "redirect" && r.KeepPath {
		l.addError(path+".keep_path", "requires action: redirect", "")
	}
	if r.Action != "route" && r.Fallback != "workers" && r.Balancer != "" {
		l.addError(path+".balancer", "requires action: route", "")
	}
}

// checkHeaderName applies check, which is ruletext.CheckRequestHeader or ruletext.CheckResponseHeader, and
// also validates any asterisk in the name.
func checkHeaderName(change, name string, check func(change, name string) error) error {
	if err := check(change, name); err != nil {
		return err
	}
	return ruletext.CheckHeaderWildcard(change, name, check)
}

// maxHeaderChanges limits the changes of one rule to one header section, because a request compares each with its
// headers and with the changes of other rules.
const maxHeaderChanges = 1000

func (c *HeaderChanges) areTooMany() bool {
	return len(c.Set)+len(c.Add)+len(c.Remove)+len(c.Edit) > maxHeaderChanges
}

// checkHeaders rejects headers that rules must not change, and headers that are listed twice,
// ignoring case.
func (l *loader) checkHeaders(path string, c *HeaderChanges, wrong func(change, name string) error) {
	if c.areTooMany() {
		l.refuseChange(path, "must have at most "+strconv.Itoa(maxHeaderChanges)+" items", "to remove many headers, use a pattern such as X-Debug-*")
	}
	set := map[string]bool{}
	check := func(at, change, name string) {
		again := set[strings.ToLower(name)]
		if err := checkHeaderName(change, name, wrong); err != nil {
			l.addError(at, err.Error(), "")
		} else if again && change == ruletext.Set {
			l.addError(at, "is set twice (header names are case-insensitive)", "")
		} else if again && change == ruletext.Remove {
			l.addError(at, "is also listed under set", "")
		}
	}
	for _, name := range sortedNames(c.Set) {
		check(path+".set."+name, ruletext.Set, name)
		set[strings.ToLower(name)] = true
	}
	for _, name := range sortedNames(c.Add) {
		check(path+".add."+name, ruletext.Add, name)
	}
	for i, name := range c.Remove {
		check(indexPath(path+".remove", i), ruletext.Remove, name)
	}
}

// checkHeaderFiles validates request_header_files in the rule at path.
func (l *loader) checkHeaderFiles(path string, r *Rule) {
	if len(r.RequestHeaderFiles) == 0 {
		return
	}
	taken := map[string]bool{}
	for _, k := range r.RequestHeaders.keysSet("") {
		taken[k.key] = true
	}
	for _, name := range sortedNames(r.RequestHeaderFiles) {
		at, key := path+".request_header_files."+name, " "+strings.ToLower(name)
		if err := checkHeaderName(ruletext.Add, name, ruletext.CheckRequestHeader); err != nil {
			l.addError(at, err.Error(), "")
		} else if taken[key] {
			l.addError(at, "is also changed by another key of this rule", "")
		} else if !absolutePath.MatchString(r.RequestHeaderFiles[name]) {
			l.addError(at, "must be an absolute path", "")
		}
		taken[key] = true
	}
}

// Unmet returns warnings for rules that require a port or a client certificate that no traffic
// listener of this replica provides.
func (c *Config) Unmet(rules []Rule) []string {
	var list []string
	c.eachUnmet(rules, func(key, value, what string) {
		list = append(list, Error{Place: c.Replica.Name, Key: key, Value: value, Rule: what}.String())
	})
	return list
}

func (c *Config) eachUnmet(rules []Rule, found func(key, value, what string)) {
	asks, known := false, map[int]bool{}
	forwardsTCP := map[int]bool{}
	for _, x := range c.Traffic.Listeners {
		_, port, _ := net.SplitHostPort(x.Address)
		n, _ := strconv.Atoi(port)
		if x.IsTCP() {
			forwardsTCP[n] = true
			continue
		}
		asks = asks || (x.TLS != nil && x.TLS.ClientAuth != "none")
		known[x.RulesPort.Or(n)] = true
	}
	if len(c.Traffic.Listeners) == 0 {
		return // a witness applies no rules
	}
	for i, r := range rules {
		path := indexPath("shared.rules", i)
		if r.ClientCertificate == "required" && !asks {
			asks = true // suppress the same warning for later rules
			found(path+".client_certificate", r.ClientCertificate, "no traffic listener requests client certificates; set tls.client_auth: request on a listener")
		}
		if r.Action == "files" && !c.allowsDirectory(r.Root) {
			found(path+".root", r.Root, "is not under traffic.allowed_directories, so no file is served; add the directory there")
		}
		if a := r.Auth; a != nil && a.File != "" && !c.allowsDirectory(a.File) {
			found(path+".auth.file", a.File, authFileNotAllowed)
		} else if a != nil && a.CAFile != "" && !c.allowsDirectory(a.CAFile) {
			found(path+".auth.ca_file", a.CAFile, authFileNotAllowed)
		}
		for _, name := range sortedNames(r.RequestHeaderFiles) {
			if file := r.RequestHeaderFiles[name]; !c.allowsDirectory(file) {
				found(path+".request_header_files."+name, file, authFileNotAllowed)
			}
		}
		for k, port := range r.Ports {
			if forwardsTCP[port] && !known[port] {
				found(indexPath(path+".ports", k), strconv.Itoa(port), "no rule applies to a TCP listener; restrict its clients with the listener's allowed_cidrs")
			} else if !known[port] && !known[0] {
				known[port] = true
				found(indexPath(path+".ports", k), strconv.Itoa(port), "no traffic listener has this port")
			}
		}
	}
}

// isForCluster reports whether only keys in the `shared` section were set. Such a file describes
// cluster-wide settings, not one replica; each replica then has its own file.
func (c *Config) isForCluster() bool {
	for section := range c.positions.below {
		if section != "shared" {
			return false
		}
	}
	return true
}
