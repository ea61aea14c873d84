package rules

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
)

// ReplacesWorkerError reports whether a worker's response with the given status gets an error page
// instead of its own body.
func (m *Matched) ReplacesWorkerError(status int) bool {
	r := m.ruleForKey[keyReplaceWorkerErrors]
	if r == nil || status < 400 || status > 599 {
		return false
	}
	return r.ReplaceWorkerErrors[0] == "all" || slices.Contains(r.ReplaceWorkerErrors, strconv.Itoa(status))
}

// UpgradeProtocols returns the protocols to which the matching rule lets the request upgrade. The
// result ok is false if no rule sets them.
func (m *Matched) UpgradeProtocols() (protocols []string, ok bool) {
	r := m.ruleForKey[keyUpgradeProtocols]
	if r == nil || r.UpgradeProtocols[0] == "none" {
		return nil, r != nil
	}
	return r.UpgradeProtocols, true
}

// AllowsUpgrade reports whether a list of upgrade protocols, which can contain "*", includes protocol.
func AllowsUpgrade(list []string, protocol string) bool {
	return slices.ContainsFunc(list, func(allowed string) bool { return allowed == "*" || strings.EqualFold(allowed, protocol) })
}

// AllowsWebSockets reports whether the upgrade_protocols of any rule include WebSockets.
func (s *Set) AllowsWebSockets() bool { return s.index.allowWebSockets }

// An ajpAttribute is a compiled element of ajp_attributes.
type ajpAttribute struct {
	name  string
	value ruletext.Text
}

// compileAJPAttributes skips the attributes that configuration validation rejects, so that a worker
// never receives one, however the rule entered the Raft log.
func compileAJPAttributes(list []fsm.Header, patterns ruletext.Patterns) (all []ajpAttribute) {
	for _, a := range list {
		if value, err := patterns.ParseValue(a.Value); err == nil && ruletext.CheckAJPAttribute(a.Name) == nil {
			all = append(all, ajpAttribute{a.Name, value})
		}
	}
	return all
}

// AJPAttributes yields the names and values of the request attributes for an AJP worker. Each is
// taken from the first matching rule that sets the name.
// It is the iterator itself, because one that it returned would escape to the heap in package proxy.
func (m *Matched) AJPAttributes(yield func(name string, value ruletext.Text) bool) {
	for _, r := range m.effective {
		for _, a := range r.attributes {
			if m.ruleForAttribute(a.name) == r && !yield(a.name, a.value) {
				return
			}
		}
	}
}

// ruleForAttribute returns the first matching rule that sets the named AJP attribute, or nil.
func (m *Matched) ruleForAttribute(name string) *Rule {
	for _, r := range m.effective {
		if slices.ContainsFunc(r.attributes, func(a ajpAttribute) bool { return a.name == name }) {
			return r
		}
	}
	return nil
}

// appliedAttributes describes the AJP attributes of r that take effect.
func (m *Matched) appliedAttributes(r *Rule) (list []string) {
	for _, a := range r.attributes {
		if m.ruleForAttribute(a.name) == r {
			list = append(list, "ajp_attributes "+a.name)
		}
	}
	return list
}
