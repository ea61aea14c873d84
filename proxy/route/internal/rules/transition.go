package rules

import (
	"reflect"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
)

// This file is needed only until an upgrade from 0.8.0 is finalized; see transition.go in package route.

// MayChange reports whether the finalization can change the effect of the rules.
func (s *Set) MayChange() bool { return s.mayChange }

func (s *Set) findChanges() {
	losesSettings := func(r Rule) bool {
		return r.Action != "" && (r.keys&^(protectingKeys|1<<keyAction) != 0 || r.hasNamedKeys)
	}
	s.mayChange = s.restrictsBalancers || s.Balancers != nil || slices.ContainsFunc(s.List, losesSettings)
}

// ReservingRules returns the rules that reserve a balancer for some clients until the finalization. A balancer is
// meant for everyone if it is the default one, or if a rule selects it by path alone.
func (s *Set) ReservingRules(balancer string) []*Rule {
	if b := s.Balancers[balancer]; s.InTransition && b != nil {
		return b.reserving
	}
	return nil
}

func (b *NamedBalancer) findReservingRules() {
	selectsByPathAlone := func(r *Rule) bool {
		return !r.selectsClients() && len(r.Hosts)+len(r.Ports)+len(r.Methods)+len(r.Scheme) == 0
	}
	if !b.isDefault && !slices.ContainsFunc(b.Rules, selectsByPathAlone) {
		b.reserving = slices.DeleteFunc(slices.Clone(b.Rules), func(r *Rule) bool { return !r.selectsClients() })
	}
}

// Covers reports whether the rule matches some requests for a host and a path.
func (r *Rule) Covers(host, path string) bool {
	if !ruletext.Within(path, r.pathPrefix) || (r.Path != "" && r.Path != path) {
		return false
	}
	return r.MayMatchHost(host) && (r.pathRegex == nil || r.pathRegex.MatchString(path))
}

// LostSettings returns the first rule with settings that apply in m but not in next, the match of the same request
// after the finalization. It also names those settings. The rule is nil if there is none.
func (m *Matched) LostSettings(next *Matched) (*Rule, []string) {
	if slices.Equal(m.effective, next.effective) && len(m.Response) == len(next.Response) && !m.ServesFiles() {
		return nil, nil
	}
	for _, r := range m.effective {
		if r.Action == "" {
			continue
		}
		lost := lostHeaders("response_headers", r.response, m.Response, next.Response)
		if !m.respondsLocally() {
			lost = append(lost, lostHeaders("request_headers", r.request, m.Request, next.Request)...)
		}
		if r != m.ruleForKey[keyAction] {
			lost = append(lost, m.lostKeys(r, next)...)
		}
		if lost != nil {
			return r, lost
		}
	}
	return nil, nil
}

// lostKeys returns the keys that r supplies in m, and no rule supplies in next.
func (m *Matched) lostKeys(r *Rule, next *Matched) (lost []string) {
	for _, key := range m.appliedKeys(r, fsm.NoValues) {
		applies := func(other *Rule) bool { return slices.Contains(next.appliedKeys(other, fsm.NoValues), key) }
		isHeader := strings.HasPrefix(key, "request_headers") || strings.HasPrefix(key, "response_headers") // see lostHeaders
		if !isHeader && !slices.ContainsFunc(next.effective, applies) {
			lost = append(lost, key)
		}
	}
	return lost
}

// lostHeaders names those of a rule's own header changes that are in effect before but not after.
func lostHeaders(key string, own, before, after rewrite.Headers) (lost []string) {
	for _, h := range own {
		isSame := func(other *rewrite.Header) bool { return other == h || reflect.DeepEqual(other, h) }
		if slices.Contains(before, h) && !slices.ContainsFunc(after, isSame) {
			lost = append(lost, key+" "+h.Name)
		}
	}
	return lost
}

// AddedAuth returns a rule whose authentication the request must pass in next but not in m, or nil.
func (m *Matched) AddedAuth(next *Matched) *Rule {
	for _, g := range next.guards {
		if g.keys&(1<<keyAuth) != 0 && g.rule.auth != nil && m.keysFrom(g.rule)&(1<<keyAuth) == 0 {
			return g.rule
		}
	}
	return nil
}

// TestsCookie reports whether a condition of the rule tests a cookie.
func (r *Rule) TestsCookie() bool {
	return slices.ContainsFunc(r.conditions, func(c condition) bool { return c.Cookie != "" })
}
