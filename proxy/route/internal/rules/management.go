package rules

import (
	"slices"

	"github.com/quorate/quorate/internal/management"
)

// Opens reports whether a rule about a server's own application says who can use it. A restriction
// of a whole site does not, because the site's users are not the server's administrators. m can be nil.
func (m *Matched) Opens(a *management.Application, f *Request) bool {
	if m == nil {
		return false
	}
	isAboutIt := func(r *Rule) bool {
		return a.IsNamedBy(r.PathRegex, r.Path, r.PathPrefix, r.ReplacePrefix, r.RewritePath) && r.selectsBeyondDoubt(f)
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

// selectsBeyondDoubt reports whether r, which matches f, also does so with the client's other address, and with every
// value of a repeated header, cookie or parameter. The client can have forged any one of them.
func (r *Rule) selectsBeyondDoubt(f *Request) bool {
	if len(r.Clients) > 0 && f.OtherClient != nil && !(r.matchesClient(f.Client) && r.matchesClient(*f.OtherClient)) {
		return false
	}
	_, isDisputed := r.testConditions(f, f.Path.Match)
	return !isDisputed
}
