package rules

import (
	"slices"

	"github.com/quorate/quorate/internal/management"
)

// Opens reports whether a rule about a server's own application says who can use it. A restriction
// of a whole site does not, because the site's users are not the server's administrators. m can be nil.
func (m *Matched) Opens(a *management.Application) bool {
	if m == nil {
		return false
	}
	isAboutIt := func(r *Rule) bool {
		return a.IsNamedBy(r.PathRegex, r.Path, r.PathPrefix, r.ReplacePrefix, r.RewritePath)
	}
	if a.NeedsNoAccessRule && slices.ContainsFunc(m.effective, isAboutIt) {
		return true
	}
	for r := range m.accessRules(keyAllowClients) {
		if isAboutIt(r) {
			return true
		}
	}
	for r := range m.accessRules(keyClientCertificate) {
		if r.ClientCertificate == "required" && isAboutIt(r) {
			return true
		}
	}
	for r := range m.accessRules(keyAuth) {
		if r.auth != nil && isAboutIt(r) {
			return true
		}
	}
	return false
}
