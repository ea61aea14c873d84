package httpd

import (
	"reflect"
	"slices"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

// This file handles the actions for which httpd and quorate check access at different times.

// applicableRules returns the rules with the key that can be the first to match one of the given requests.
func applicableRules(all []rule, key string, where match) (found []rule) {
	for _, r := range all {
		both, ok := r.intersect(where)
		if r.key != key || !ok {
			continue
		}
		if where.excludesPrefix(r.path+r.prefix) || r.excludesPrefix(where.path+where.prefix) {
			continue
		}
		if !slices.ContainsFunc(found, func(earlier rule) bool { return earlier.covers(&both) }) {
			found = append(found, r)
		}
		if r.covers(&where) {
			break
		}
	}
	return found
}

// restricts reports whether an access rule or an action can deny a request.
func restricts(r rule) bool {
	if r.act != nil {
		return r.act.kind == "reject"
	}
	return !r.isNeutral()
}

// applyAccessToRedirects splits the redirects that httpd sends after access control, so that denied
// clients receive 403. quorate does not apply access rules to redirects.
func applyAccessToRedirects(actions, access []rule) (all []rule) {
	for _, r := range actions {
		if r.guarded && r.act.kind == "redirect" {
			all = append(all, guardsOf(r, access)...)
		}
		all = append(all, r)
	}
	return all
}

// guardsOf returns the rules that must precede a redirect to limit it to the allowed clients.
func guardsOf(redirect rule, access []rule) (guards []rule) {
	denied := rule{from: redirect.from, match: redirect.match, key: keyAction, act: &action{kind: "reject", status: "403"}}
	for _, key := range []string{keyAuth, "client_certificate"} {
		if slices.ContainsFunc(applicableRules(access, key, redirect.match), restricts) {
			denied.access = result.Closed
			denied.problem = "a redirect cannot require a password or a certificate: " +
				"to redirect all clients, use a RewriteRule in the virtual host and convert again"
			return []rule{denied}
		}
	}
	lists := applicableRules(access, "allow_clients", redirect.match)
	if !slices.ContainsFunc(lists, restricts) {
		return nil
	}
	for _, list := range lists {
		part, _ := redirect.narrowTo(list.match)
		if list.isNeutral() {
			guards = append(guards, part)
			continue
		}
		if allowed, ok := part.narrowTo(match{prefix: "/", clients: list.allowed}); ok && len(list.allowed) > 0 {
			guards = append(guards, allowed)
		}
		denied.match = part.match
		guards = append(guards, denied)
	}
	return guards
}

// reportDeniedRewrites makes a rewrite a manual step if the rules of its new path can deny a request that
// those of its original path allow.
func reportDeniedRewrites(all []rule) {
	for i, r := range all {
		rewritesPath := r.act.forwards() && r.act.path != ""
		if !rewritesPath || r.problem != "" || r.checksNewPath {
			continue
		}
		target := r.act.rewrittenPaths()
		target.scheme = r.scheme
		target.methods = r.methods
		target.clients = r.clients
		relevant := withoutHarmlessRejects(all, i)
		for _, key := range []string{"allow_clients", keyAuth, "client_certificate", keyAction} {
			before := applicableRules(all, key, r.match)
			after := applicableRules(relevant, key, target)
			at := slices.IndexFunc(after, func(o rule) bool { return restricts(o) && !hidesScripts(o, all) && !isEnforced(o, before, r.match) })
			if at >= 0 {
				all[i].access = result.Closed
				all[i].problem = "unlike in httpd, the new path must also pass another rule (" + after[at].from +
					"): use replace_prefix, which is not checked again, or exempt the new path from that rule"
				break
			}
		}
	}
}

// hidesScripts reports whether r is the rejection that keeps a files rule from serving the source of scripts.
func hidesScripts(r rule, all []rule) bool {
	return r.act != nil && slices.ContainsFunc(r.when, predicate.isPath) &&
		slices.ContainsFunc(all, func(o rule) bool { return o.from == r.from && o.act != nil && o.act.kind == "files" })
}

// isEnforced reports whether the rules that apply to the given requests already deny all that the restriction denies.
func isEnforced(restriction rule, rules []rule, where match) bool {
	if restriction.act != nil {
		return false
	}
	for _, r := range rules {
		isNarrower := r.key == "allow_clients" && restricts(r) && len(r.allowed.Subtract(restriction.allowed)) == 0
		if !isNarrower && !reflect.DeepEqual(r.values, restriction.values) {
			return false
		}
		if r.covers(&where) {
			return true
		}
	}
	return false
}
