package httpd

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file converts the responses with a status of success that Redirect and the R flag of a RewriteRule
// generate. httpd takes their body from ErrorDocument.

// actionForStatus returns the action that responds with a status other than those of redirects.
func actionForStatus(status string) *action {
	if isFixedStatus(status) {
		return &action{kind: "respond", status: status}
	}
	return &action{kind: "reject", status: status}
}

func isFixedStatus(status string) bool { return source.OneOf(status, "200 204") }

// A successPage is an ErrorDocument for the status 200.
type successPage struct {
	from, text string
}

func (p *successPage) isText() bool {
	isURL := !strings.Contains(p.text, " ") && (strings.HasPrefix(p.text, "/") || strings.Contains(p.text, "://"))
	return !isURL && !strings.Contains(p.text, "%{") && !strings.Contains(p.text, "${")
}

// completeFixedResponses sets the body of each fixed response, and reports those that quorate sends to fewer clients.
func (s *server) completeFixedResponses(h *host, actions, access []rule, sections []*section) []rule {
	actions = slices.Clone(actions)
	for i := range actions {
		r := &actions[i]
		if r.act.kind != "respond" {
			continue
		}
		if r.act.status == "200" {
			s.setSuccessPage(h, r, sections)
		}
		isRestricted := func(key string) bool { return slices.ContainsFunc(applicableRules(access, key, r.match), restricts) }
		if !r.guarded && slices.ContainsFunc([]string{"allow_clients", keyAuth, "client_certificate"}, isRestricted) {
			r.problem = "httpd responded before its access control, but quorate applies access rules to a fixed response: " +
				"to respond to all clients, add allow_clients: [all], auth: {type: none} and client_certificate: none to this rule"
		}
	}
	return actions
}

// setSuccessPage gives r the text of the last ErrorDocument that applies to it.
func (s *server) setSuccessPage(h *host, r *rule, sections []*section) {
	for _, in := range slices.Backward(sections) {
		if in.successPage == nil || !slices.ContainsFunc(in.where, r.overlaps) {
			continue
		}
		isKnownEarly := in == h.top || in == s.main.top || in.group == groupLocation
		if !isKnownEarly || !in.covers(&r.match) || !in.successPage.isText() {
			r.problem = "the response has no body: copy that of the ErrorDocument at " + in.successPage.from + " into the rule's body"
		} else if !strings.EqualFold(in.successPage.text, "default") {
			withBody := *r.act
			withBody.body = strings.ReplaceAll(in.successPage.text, "$", "$$")
			r.act = &withBody
		}
		return
	}
}
