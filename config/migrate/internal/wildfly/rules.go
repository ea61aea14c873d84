package wildfly

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
	"go.yaml.in/yaml/v3"
)

// This file writes the rules. In Undertow a request must pass every filter, whereas quorate takes each
// setting from the first matching rule.

const forbidden = "403"

// virtualHost is the model of an Undertow host.
type virtualHost struct {
	from         *source.Directive
	names        []string      // nil for the default host
	balanced     []string      // the path prefixes that reach the mod-cluster filter
	restrictions []restriction // in the order in which Undertow applies them
	closed       []restriction // the paths that stay closed until a manual step is done
}

// restriction is the effect of a filter on one path prefix.
type restriction struct {
	from        *source.Directive
	path        string
	isAllowlist bool
	allowed     ipset.Set
	status      string // the response for all other clients
}

// rule returns a rule for a path of the host, with further keys and values.
func (h *virtualHost) rule(from *source.Directive, path string, pairs ...any) *yaml.Node {
	rule := result.Object(append([]any{"hosts", h.names, "path_prefix", strings.TrimSuffix(path, "/")}, pairs...)...)
	rule.HeadComment = from.Where()
	return rule
}

// splitRestrictions separates the restrictions that allow_clients can express from those that need
// action: reject. allow_clients always responds with 403, and applies after all rejections.
func (h *virtualHost) splitRestrictions() (lists, rejections []restriction) {
	for i, r := range h.restrictions {
		precedesOtherStatus := slices.ContainsFunc(h.restrictions[i+1:], func(later restriction) bool {
			return later.status != forbidden && (ruletext.Within(later.path, r.path) || ruletext.Within(r.path, later.path))
		})
		switch {
		case r.allowed.IsAll():
		case r.isAllowlist && r.status == forbidden && !precedesOtherStatus:
			lists = append(lists, r)
		default:
			rejections = append(rejections, r)
		}
	}
	return lists, rejections
}

// combineLists returns one list for each path, with the clients that all lists around it allow. Inner paths come first.
func combineLists(lists []restriction) (combined []restriction) {
	for _, r := range lists {
		for _, outer := range lists {
			if ruletext.Within(r.path, outer.path) {
				r.allowed = r.allowed.Intersect(outer.allowed)
			}
		}
		combined = append(combined, r)
	}
	slices.SortStableFunc(combined, func(a, b restriction) int { return cmp.Or(len(b.path)-len(a.path), strings.Compare(a.path, b.path)) })
	return slices.CompactFunc(combined, func(a, b restriction) bool { return a.path == b.path })
}

// accessRules returns the rules that deny requests.
func (h *virtualHost) accessRules() (rules []*yaml.Node) {
	lists, rejections := h.splitRestrictions()
	for _, r := range rejections {
		var denied []string
		if len(r.allowed) > 0 {
			denied = ipset.AllAddresses.Subtract(r.allowed).Strings()
		}
		rules = append(rules, h.rule(r.from, r.path, "clients", denied, "action", "reject", "status", r.status))
	}
	for _, r := range slices.Concat(h.closed, combineLists(lists)) {
		allowed := []string{"none"}
		if len(r.allowed) > 0 {
			allowed = r.allowed.Strings()
		}
		rules = append(rules, h.rule(r.from, r.path, "allow_clients", allowed))
	}
	return rules
}

func (h *virtualHost) isLimited() bool { return !slices.Contains(h.balanced, "/") }

// routingRules returns the rules that forward the balanced paths and reject all others.
func (h *virtualHost) routingRules() (rules []*yaml.Node) {
	if !h.isLimited() {
		return []*yaml.Node{h.rule(h.from, "/", "action", "route")}
	}
	for _, path := range h.balanced {
		rules = append(rules, h.rule(h.from, path, "action", "route"))
	}
	lists, _ := h.splitRestrictions()
	for _, r := range combineLists(lists) { // only allowed clients receive 404
		if isWithinAny(r.path, h.balanced) {
			continue
		}
		if len(r.allowed) > 0 {
			rules = append(rules, h.rule(r.from, r.path, "clients", r.allowed.Strings(), "action", "reject"))
		}
		rules = append(rules, h.rule(r.from, r.path, "action", "reject", "status", forbidden))
		if r.path == "/" {
			return rules
		}
	}
	return append(rules, h.rule(h.from, "/", "action", "reject"))
}

// writeRules writes the rules of all hosts. The default host is the last one, because its rules match every name.
func (w *converter) writeRules() {
	var rules []*yaml.Node
	limited := slices.ContainsFunc(w.hosts, (*virtualHost).isLimited)
	defaultHost := w.hosts[len(w.hosts)-1]
	for _, h := range w.hosts {
		rules = append(rules, h.accessRules()...)
		action := "route"
		if limited {
			rules, action = append(rules, h.routingRules()...), ""
		}
		if h != defaultHost && len(defaultHost.accessRules()) > 0 { // the filters of the default host do not apply to this one
			rules = append(rules, h.rule(h.from, "/", "allow_clients", []string{"all"}, "action", action))
		}
	}
	if len(rules) > 0 && len(w.b.InvalidItems("rules", rules)) > 0 {
		w.b.NoteAccess(defaultHost.from, result.Closed, "shared.rules", "all clients are denied, because a rule was omitted: add it, and remove the first rule")
		rules = slices.Insert(rules, 0, defaultHost.rule(defaultHost.from, "/", "allow_clients", []string{"none"}))
	}
	for _, rule := range rules {
		w.b.Doc.Add("shared.rules", rule, rule.HeadComment)
	}
}
