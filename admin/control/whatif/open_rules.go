package whatif

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// This file finds and describes the access rules that do not protect. access_hazards.go compares them before and after a change.

// An OpenRule is an access key of a rule that never takes effect, or that clients can avoid with another URL.
type OpenRule struct {
	route.RuleBypass // only Rule and Key are set unless the cause is otherURL

	Effect string

	remedy    string
	exemption string // a rule that keeps the other request open on purpose, or ""
	cause     openCause
}

// An openCause is the reason why a rule is open.
type openCause uint8

const (
	otherURL     openCause = iota // another URL reaches the same page of a worker
	earlierRule                   // an earlier rule always takes precedence
	otherFileURL                  // another URL serves the same file
)

// OpenRules lists the open rules of a table in their order, without those whose bypass a site or rule states. cost is
// the work that this took; see route.BypassSearch.Cost.
func OpenRules(t *route.Table) (list []OpenRule, cost int) {
	search := route.NewBypassSearch(t)
	list = slices.DeleteFunc(findOpenRules(t, search), func(x OpenRule) bool { return x.IsStated })
	return list, search.Cost() + len(t.State().Settings().Rules)
}

// OpenRulesOfFile is like OpenRules for a cluster that is formed from c, before any worker has registered itself. c must
// have passed CheckShared.
func OpenRulesOfFile(c *config.Config) []OpenRule {
	if len(c.Shared.Rules) == 0 {
		return nil
	}
	list, _ := OpenRules(proxy.TableOf(sharedsettings.PreviewState(c).PreviewAll(sharedsettings.BootstrapWorkerCommands(c))))
	return list
}

// findOpenRules is like OpenRules, but includes the stated bypasses.
func findOpenRules(t *route.Table, search *route.BypassSearch) (list []OpenRule) {
	list = openByRulesAlone(t.State())
	for _, x := range search.All() {
		list = append(list, OpenRule{RuleBypass: x, Effect: describeBypass(x), remedy: remedyForBypass(x), exemption: exemptionFor(x)})
	}
	slices.SortStableFunc(list, func(a, b OpenRule) int { return a.Rule - b.Rule })
	return list
}

// openByRulesAlone returns the open rules that do not depend on the workers.
func openByRulesAlone(s *fsm.State) (list []OpenRule) {
	rules := sharedsettings.ToConfig(s.Settings()).Rules
	for _, x := range config.OverriddenRestrictions(rules) {
		list = append(list, OpenRule{
			Rule: x.Rule, Key: x.Key,
			Effect: fmt.Sprintf("%s.%s never takes effect, because %s matches the same requests and takes precedence", ruleName(x.Rule), x.Key, ruleName(x.By)),
			remedy: fmt.Sprintf("Move %s before %s, or remove its %s", ruleName(x.Rule), ruleName(x.By), x.Key),
			cause:  earlierRule,
		})
	}
	for _, x := range config.FileBypasses(rules) {
		list = append(list, describeFileBypass(x))
	}
	return list
}

func describeFileBypass(x config.FileBypass) OpenRule {
	url, exemption := textfmt.Plain(x.Path), fmt.Sprintf("path_prefix: %q, allow_clients: [all]", x.Path)
	if x.Host != "" {
		exemption = fmt.Sprintf("hosts: [%q], %s", x.Host, exemption)
	}
	if x.Host == "*" {
		url += " on other hosts"
	} else if x.Host != "" {
		url += " on " + x.Host
	}
	return OpenRule{
		Rule: x.Rule, Key: x.Key,
		Effect:    fmt.Sprintf("%s.%s restricts %s, but %s serves it without a restriction as %s", ruleName(x.Rule), x.Key, textfmt.Plain(x.File), ruleName(x.ServedBy), url),
		remedy:    "Restrict that path too, or move the files to a separate root",
		exemption: "{" + exemption + "}",
		cause:     otherFileURL,
	}
}

func ruleName(index int) string { return fmt.Sprintf("shared.rules[%d]", index) }

// Remedy returns the ways to end the finding, without a final period.
func (x OpenRule) Remedy() string { return x.remedyWith("") }

// MarkdownRemedy is like Remedy, but marks the suggested rule as code.
func (x OpenRule) MarkdownRemedy() string { return x.remedyWith("`") }

func (x OpenRule) remedyWith(quote string) string {
	if x.exemption == "" {
		return x.remedy
	}
	return x.remedy + ". To leave it open on purpose, append the rule " + quote + x.exemption + quote
}

// String returns the effect and the remedy as one message.
func (x OpenRule) String() string { return x.Effect + ". " + x.Remedy() }

func describeBypass(x route.RuleBypass) string {
	restricted := textfmt.Plain(x.Path)
	if x.DeniedHost != "" {
		restricted += " for " + x.DeniedHost
	}
	reachable := "is still reachable"
	if x.IsAssumed {
		reachable = "will be reachable"
	}
	if x.DirectPath != "" {
		reachable += " as " + textfmt.Plain(x.DirectPath)
	}
	if x.Host != x.DeniedHost {
		reachable += " through " + cmp.Or(x.Wildcard, x.Host, "any host name that no rule lists")
	}
	if x.IsAssumed && x.DeniedHost != "" && x.Host == "" {
		reachable += ", once a worker without host names has it"
	} else if x.IsAssumed {
		reachable += ", once a worker has it"
	}
	return fmt.Sprintf("%s.%s restricts %s, but the path %s", ruleName(x.Rule), x.Key, restricted, reachable)
}

func remedyForBypass(x route.RuleBypass) string {
	switch {
	case x.Host == x.DeniedHost:
		return "Restrict that path too, or route the prefix to a balancer that gets no other requests"
	case x.Host != "":
		return "Restrict that name too, or redirect it"
	case x.IsAssumed:
		return "Omit the rule's hosts, declare the site, or first start the workers that list the name"
	}
	return "Omit the rule's hosts, or declare the site"
}

// exemptingValues holds the value of each access key that admits all requests.
var exemptingValues = map[string]string{"action": "route", "allow_clients": "[all]", "client_certificate": "none", "auth": "{type: none}"}

// exemptionFor returns a rule which says that the other request of a bypass is meant to be open.
func exemptionFor(x route.RuleBypass) string {
	var keys []string
	if x.Host != x.DeniedHost {
		keys = append(keys, fmt.Sprintf("hosts: [%q]", cmp.Or(x.Wildcard, x.Host, "*")))
	}
	if x.Prefix != "" {
		keys = append(keys, fmt.Sprintf("path_prefix: %q", x.Prefix))
	}
	return "{" + strings.Join(append(keys, x.Key+": "+exemptingValues[x.Key]), ", ") + "}"
}
