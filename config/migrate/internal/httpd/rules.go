package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// rule is an item of shared.rules that sets a single key. ruleWriter merges rules that match the
// same requests into one item.
type rule struct {
	from string // FILE:LINE of the source directive
	match
	key     string        // the setting, such as "action" or "response_headers Server"; the first matching rule with this key wins
	act     *action       // set if key is "action"
	via     *target       // the destination of a route, after resolveTargets
	values  []ruleValue   // set for all other keys
	except  []match       // requests that the rule does not apply to
	problem string        // if not empty, the source directive is reported as a manual step with this note
	access  result.Access // the effect of the problem

	allowed       ipset.Set // the networks of an allow_clients rule that restricts access
	guarded       bool      // httpd reaches this action only if its access control allows the request
	checksNewPath bool      // httpd also applies access control to the result of rewrite_path
}

// ruleValue is one YAML value of a rule.
type ruleValue struct {
	keys   []string // YAML key path of the value within the rule
	value  string
	fields []any // instead of value: a mapping, as arguments of result.Object
	item   bool  // the value is a list element
	quoted bool  // quote the value, so that it stays a string even if it looks like a number
}

// ruleWith returns a rule that sets key to a single value.
func ruleWith(from string, where match, key, value string) rule {
	v := ruleValue{keys: []string{key}, value: value, item: key == "allow_clients" || key == keyReplaceErrors}
	if key == keyAuth {
		v.keys = append(v.keys, "type")
	}
	return rule{from: from, match: where, key: key, values: []ruleValue{v}}
}

// listValues returns the elements of the list at the given YAML key path.
func listValues(list []string, keys ...string) (all []ruleValue) {
	for _, v := range list {
		all = append(all, ruleValue{keys: keys, value: v, item: true})
	}
	return all
}

// action describes how a request is handled.
type action struct {
	kind                  string // "route", "files", "reject", "redirect", "respond", or "decline" if mod_proxy leaves the request to other modules
	balancer              string
	status                string
	to                    string
	body                  string
	keep                  bool    // append the rest of the path to the redirect target
	target                *target // destination of a route; resolveTargets converts it to the balancer and replace fields
	replace               string  // replace_prefix; "" leaves the path unchanged
	rewrite               string  // rewrite_response; "" selects the default
	path                  string  // rewrite_path
	query                 string  // "?" followed by rewrite_query; "" leaves the query unchanged
	root, index, fallback string
	passthrough           bool // the PT flag: httpd chooses the action for the rewritten path
	late                  bool // a Redirect without a path, which also applies to requests that mod_proxy has claimed
	afterAccessCheck      bool // httpd takes this action only after access control
}

// forwards reports whether the request reaches a worker or a file, and is subject to access control.
func (a *action) forwards() bool { return a != nil && (a.kind == "route" || a.kind == "files") }

// checksAccess reports whether quorate applies access rules to the request.
func (a *action) checksAccess() bool { return a.forwards() || (a != nil && a.kind == "respond") }

const (
	keyAction        = "action"
	keyAuth          = "auth"
	keyReplaceErrors = "replace_worker_errors"
)

// pathAfterPrefix returns the part of path that follows prefix.
func pathAfterPrefix(path, prefix string) string {
	return strings.TrimPrefix(path, strings.TrimSuffix(prefix, "/"))
}

// narrowTo restricts r to the requests that the given match also selects, and extends the rule's
// target path accordingly. It returns false if no request remains.
func (r rule) narrowTo(where match) (rule, bool) {
	old := r.base()
	var ok bool
	if r.match, ok = r.intersect(where); !ok {
		return r, false
	}
	if r.act == nil || (!r.act.keep && r.act.replace == "") {
		return r, true
	}
	r.match = r.inWholeSegments()
	if more := pathAfterPrefix(r.base(), old); more != "" && more != "/" {
		deeper := *r.act
		if deeper.keep {
			to, query, own := strings.Cut(deeper.to, "?")
			deeper.to = strings.TrimSuffix(to, "/") + more
			if own {
				deeper.to += "?" + query
			}
		}
		if deeper.replace != "" {
			deeper.replace = strings.TrimSuffix(deeper.replace, "/") + more
		}
		r.act = &deeper
	}
	return r, true
}

// neutralValues holds the value with which a rule overrides a later rule, and has no other effect.
var neutralValues = map[string]string{"allow_clients": "all", "client_certificate": "none", keyAuth: "none", "compress": "false", keyCache: "false", keyReplaceErrors: "none"}

func (r *rule) isNeutral() bool {
	if r.act != nil {
		return *r.act == action{kind: "route"}
	}
	return len(r.values) == 1 && r.values[0].value == neutralValues[r.key] && r.values[0].value != ""
}

// expandExceptions eliminates rule.except from a list of action rules, whose last rule matches all
// requests. Before each rule with exceptions, it inserts the later rules, narrowed to the exceptions.
func expandExceptions(all []rule) (out []rule) {
	for _, r := range slices.Backward(all) {
		var before []rule
		for _, where := range intersectAll([]match{r.match}, r.except) {
			for _, later := range out {
				if n, ok := later.narrowTo(where); ok {
					before = append(before, n)
					if later.covers(&where) {
						break
					}
				}
			}
		}
		r.except = nil
		out = slices.Concat(before, []rule{r}, out)
	}
	return out
}

// pruneRules removes the rules that an earlier rule shadows, settings for requests that never
// reach a worker, and no-op rules that override nothing.
func pruneRules(all []rule) []rule {
	byKey := map[string][]int{}
	var out []rule
	for _, r := range all {
		if !slices.ContainsFunc(byKey[r.key], func(i int) bool { return out[i].covers(&r.match) }) {
			byKey[r.key] = append(byKey[r.key], len(out))
			out = append(out, r)
		}
	}
	overridable := map[string][]match{}
	var kept []rule
	for _, r := range slices.Backward(out) {
		if isUnused(out, &r) {
			continue
		}
		if !r.isNeutral() {
			overridable[r.key] = append(overridable[r.key], r.match)
		}
		if r.key == keyAction || !r.isNeutral() || slices.ContainsFunc(overridable[r.key], r.overlaps) {
			kept = append(kept, r)
		}
	}
	slices.Reverse(kept)
	return kept
}

// isUnused reports whether r has a setting for forwarded requests, but quorate redirects or rejects
// every request that r matches. A rewritten path could still reach those paths.
func isUnused(all []rule, r *rule) bool {
	if !source.OneOf(strings.Fields(r.key)[0], "allow_clients client_certificate auth request_headers compress cache body_bytes response_timeout upgrade_protocols ajp_attributes replace_worker_errors") {
		return false
	}
	at := slices.IndexFunc(all, func(a rule) bool {
		if a.key != keyAction { // a closed rule is temporary
			return false
		}
		if a.covers(&r.match) {
			return true
		}
		return a.act.checksAccess() && a.overlaps(r.match) && !r.excludesPrefix(a.prefix)
	})
	return at >= 0 && !all[at].act.checksAccess() && !slices.ContainsFunc(all, func(a rule) bool { return a.act != nil && a.act.path != "" })
}
