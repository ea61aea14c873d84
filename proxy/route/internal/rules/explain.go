package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// Explain describes what the rules do to a request, one step per line. original is the request before
// Match, and forwarded is its path afterwards.
func (s *Set) Explain(original Request, forwarded *urlpath.Path, m *Matched, d fsm.Disclosure) []string {
	tr := trace{request: original, disclosure: d}
	tr.addUnmetConditions(s)
	tr.addRules(m)
	tr.addRewrite(forwarded, m)
	return tr.lines
}

// A trace collects the result of Explain.
type trace struct {
	request    Request
	disclosure fsm.Disclosure
	lines      []string
}

func (tr *trace) add(format string, args ...any) {
	tr.lines = append(tr.lines, fmt.Sprintf(format, args...))
}

// addRules records the rules that apply to a request, and the keys that each contributes.
func (tr *trace) addRules(m *Matched) {
	for _, r := range m.effective {
		if does := m.appliedKeys(r, tr.disclosure); len(does) > 0 {
			tr.add("%s for %s: %s", r.Name(), r.describeMatchers(tr.disclosure), strings.Join(does, ", "))
			tr.addCaptures(r)
		}
	}
	if r := m.ruleForKey[keyAction]; m.ServesFiles() && r.Forwards() && len(r.response) > 0 {
		tr.add("the response_headers of %s apply to its files, but not to a worker's response", r.Name())
	}
}

// masked returns a copy of r for descriptions.
func (r *Rule) masked(d fsm.Disclosure) *Rule {
	shown := *r
	shown.Rule = d.Rule(&r.Rule)
	return &shown
}

// MaskProduced masks the values that r has put into the URL of a rewrite or redirect.
func (r *Rule) MaskProduced(url string, d fsm.Disclosure) string {
	shown := d.Rule(&r.Rule)
	templates := []string{shown.To, shown.RewritePath, shown.ReplacePrefix}
	if shown.RewriteQuery != nil {
		templates = append(templates, *shown.RewriteQuery)
	}
	return fsm.MaskLike(url, templates...)
}

// appliedKeys describes the keys of r that take effect. If the request is rejected or redirected,
// the keys that concern forwarding are omitted.
func (m *Matched) appliedKeys(r *Rule, d fsm.Disclosure) (list []string) {
	answers := m.respondsLocally()
	shown := r.masked(d)
	for k, by := range m.ruleForKey {
		takesEffect := !answers || ruleKey(k) == keyAction || ruleKey(k) == keyTrace || ruleKey(k) == keyLog
		if by == r && takesEffect {
			list = append(list, ruleKeys[k].describe(shown))
		}
	}
	if !answers && m.FixedResponse() == nil {
		list = append(list, appliedHeaders("request_headers", m.Request, r.request)...)
		list = append(list, m.appliedAttributes(r)...)
	}
	list = append(list, appliedHeaders("response_headers", m.Response, r.response)...)
	for i, p := range r.ErrorPages {
		if first, at := m.findErrorPage(p.Status); first == r && at == i {
			list = append(list, "error_pages "+strconv.Itoa(p.Status))
		}
	}
	return list
}

// appliedHeaders describes the header changes of one rule that take effect. The own argument holds
// that rule's changes, and the all argument holds the effective changes of all matching rules.
func appliedHeaders(key string, all, own rewrite.Headers) (list []string) {
	for _, h := range own {
		if slices.Contains(all, h) {
			list = append(list, key+" "+h.Name)
		}
	}
	return list
}

// describeMatchers describes the requests that the rule matches.
func (r *Rule) describeMatchers(d fsm.Disclosure) string {
	var hosts, ports []string
	for _, h := range r.HostNames {
		hosts = append(hosts, hostname.Display(h))
	}
	hosts = append(hosts, r.HostPatterns...)
	if r.OtherHosts {
		hosts = append(hosts, "other hosts")
	}
	for _, p := range r.Ports {
		ports = append(ports, "port "+strconv.Itoa(p))
	}
	words := []string{strings.Join(hosts, ", "), strings.Join(ports, ", "), strings.Join(r.Methods, ", "), r.PathPrefix}
	if r.Path != "" {
		words[3] = r.Path + " (exact path)"
	}
	if len(r.Clients) > 0 {
		words = append(words, "from "+strings.Join(r.Clients, ", "))
	}
	if r.Scheme != "" {
		words = append(words, "over "+r.Scheme)
	}
	if words = textfmt.NonEmpty(words...); len(words) == 0 {
		return "all requests" + r.describePatterns(d)
	}
	return strings.Join(words, " ") + r.describePatterns(d)
}
