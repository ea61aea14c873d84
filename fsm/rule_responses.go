package fsm

import (
	"slices"
	"strings"
)

// respondSchema is the first schema version with the action respond, and with header values that
// refer to captures, the request's URI or the client's certificate.
const respondSchema = 10

// responsesNotYet returns why the settings must wait if a rule needs respondSchema, and otherwise "".
// Earlier releases can decode such a rule, but would refuse its action or omit its header.
//
// Apply must not check the values, because it never has.
func (s *State) responsesNotYet(settings *Settings) string {
	if settings == nil || s.Schema() >= respondSchema {
		return ""
	}
	for i := range settings.Rules {
		r := &settings.Rules[i]
		if r.Action == "respond" {
			return ruleNeedsUpgrade(i, "action respond")
		}
		for _, h := range slices.Concat(r.RequestHeaders.Set, r.RequestHeaders.Add, r.ResponseHeaders.Set, r.ResponseHeaders.Add, r.AJPAttributes) {
			if hasRequestReference(h.Value) {
				return ruleNeedsUpgrade(i, "value of "+h.Name+" with a capture, $query, $request_uri or $client_subject")
			}
		}
	}
	return ""
}

// hasRequestReference reports whether a header value has a reference that respondSchema introduces.
func hasRequestReference(value string) bool {
	afterDollars := strings.Split(strings.ReplaceAll(value, "$$", " "), "$")[1:]
	return slices.ContainsFunc(afterDollars, func(rest string) bool {
		isCapture := strings.IndexAny(rest, "{0123456789") == 0
		return isCapture || strings.HasPrefix(rest, "query") || strings.HasPrefix(rest, "request_uri") || strings.HasPrefix(rest, "client_subject")
	})
}
