package rules

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/rewrite"
)

// A FixedResponse is the response of a rule with `action: respond`. Unlike a rejection or a redirect, it is
// content: a request gets it only after it has passed all access rules.
type FixedResponse struct {
	Status  int
	Headers []string // complete lines that describe the body
	Body    ruletext.Body
}

func newFixedResponse(r *fsm.Rule, patterns ruletext.Patterns) (*FixedResponse, error) {
	f := &FixedResponse{Status: http.StatusOK}
	if r.Status >= 200 && r.Status <= 599 {
		f.Status = r.Status
	}
	var contentType, body string
	for _, h := range r.ResponseHeaders.Set {
		if strings.EqualFold(h.Name, "Content-Type") {
			contentType = strings.Trim(h.Value, " \t")
		}
	}
	if ruletext.StatusAllowsBody(f.Status) {
		body = r.Body
	}
	var err error
	f.Body, err = patterns.ParseBody(body, contentType)
	if err != nil {
		return nil, err
	}
	if f.Body.ContentType != "" {
		f.Headers = append(f.Headers, "Content-Type: "+f.Body.ContentType)
	}
	if !f.Body.Text.IsLiteral() { // a browser must not take the values for another type than they are escaped for
		f.Headers = append(f.Headers, "X-Content-Type-Options: nosniff")
	}
	return f, nil
}

func (f *FixedResponse) describe() string {
	return "respond with " + strconv.Itoa(f.Status) + " and " + cmp.Or(f.Body.ContentType, "no body")
}

// FixedResponse returns the response of the request's action, or nil if that is not respond.
func (m *Matched) FixedResponse() *FixedResponse {
	if r := m.ruleForKey[keyAction]; r != nil {
		return r.fixed
	}
	return nil
}

// DropForeignChanges prepares m.Response for the FixedResponse. It removes the changes with which other rules
// describe other content, and any change of the type, on which the escaping of the body depends.
func (m *Matched) DropForeignChanges() {
	action := m.ruleForKey[keyAction]
	m.Response = slices.DeleteFunc(m.Response, func(h *rewrite.Header) bool {
		switch {
		case h.Covers("Content-Type"):
			return true
		case slices.Contains(action.response, h):
			return false
		case isLifetime(h):
			return action.fixed.Status >= 400
		}
		return isAnyHeader(h, bodyHeaders)
	})
}
