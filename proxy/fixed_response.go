package proxy

import "github.com/quorate/quorate/proxy/internal/local"

// checkFixedResponse responds to a request whose action is respond.
func checkFixedResponse(x *exchange) *local.Response {
	fixed := x.matched.FixedResponse()
	if fixed == nil {
		return nil
	}
	if fixed.Status >= 400 {
		x.reportRestriction(restrictRule, x.matched.ActionRule().Name())
	}
	v := x.templateValues()
	return &local.Response{Status: fixed.Status, Message: fixed.Body.Expand(&v), Verbatim: true, Fixed: true, Headers: fixed.Headers}
}

// explainFixedResponse leaves the response to route.Explain, which also describes the rules.
func explainFixedResponse(*exchange, *Inspection) *local.Response { return nil }
