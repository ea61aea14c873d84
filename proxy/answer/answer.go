// Package answer renders the bodies of local responses, which quorate generates itself: plain text,
// the operator's error page, or JSON if the client prefers it. It does no I/O.
package answer

import (
	"encoding/json"
	"html"
	"strconv"

	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
)

// Content types of the bodies.
const (
	plainTextType = "text/plain; charset=utf-8"
	htmlType      = "text/html; charset=utf-8"
	jsonType      = "application/json"
)

// An Answer describes a local response. Custom pages and JSON are used only for errors, that is,
// for a status of 400 or above.
type Answer struct {
	Status   int
	Sentence string // a human-readable explanation; optional
	Page     string // the operator's page template, if any; HTML if it starts with "<"
	Wants    Wants  // the client's Accept header
	ruletext.Values
}

// Body returns the response body and its content type.
func (a *Answer) Body() (body, kind string) {
	switch {
	case a.Status >= 400 && a.Wants.JSON():
		return a.jsonBody(), jsonType
	case a.Status < 400 || a.Page == "":
		return Text(a.Status, a.Sentence, a.RequestID), plainTextType
	case ruletext.LooksLikeHTML(a.Page):
		return string(ruletext.AppendPage(nil, a.Page, &a.Values, appendHTMLEscaped)), htmlType
	}
	return string(ruletext.AppendPage(nil, a.Page, &a.Values, nil)), plainTextType
}

// Text returns the default plain-text body. sentence and the request ID are omitted if empty.
func Text(status int, sentence, id string) string {
	s := strconv.Itoa(status) + " " + http1.StatusText(status) + "\n\n"
	if sentence != "" {
		s += sentence + "\n"
	}
	if id != "" {
		s += "Request " + id + "\n"
	}
	return s
}

func (a *Answer) jsonBody() string {
	what := a.Sentence
	if what == "" {
		what = http1.StatusText(a.Status)
	}
	b, err := json.Marshal(struct {
		Status int    `json:"status"`
		Error  string `json:"error"`
		ID     string `json:"request_id"`
	}{a.Status, what, a.RequestID})
	if err != nil {
		panic(err) // unreachable: marshalling an int and two strings cannot fail
	}
	return string(b) + "\n"
}

// appendHTMLEscaped prevents client-supplied values from injecting markup.
func appendHTMLEscaped(to []byte, value string) []byte {
	return append(to, html.EscapeString(value)...)
}
