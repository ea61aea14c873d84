// Package answer writes the bodies of the answers that quorate gives itself: its own text, the operator's
// page, or JSON for clients that want it. It does no I/O.
package answer

import (
	"encoding/json"
	"html"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/base/ruletemplate"
	"github.com/quorate/quorate/proxy/http1"
)

// The types of bodies.
const (
	plainText = "text/plain; charset=utf-8"
	markup    = "text/html; charset=utf-8"
	asJSON    = "application/json"
)

// Answer is one answer. It is about an error if the status is 400 or more; only then there are pages and
// JSON.
type Answer struct {
	Status   int
	Sentence string // what has happened, for people; "": the status says it
	Page     string // the operator's; "": none. HTML if it begins with "<"
	Wants    Wants  // what the client wants
	ruletemplate.Values
}

// Body returns the body and its type.
func (a *Answer) Body() (body, kind string) {
	switch {
	case a.Status >= 400 && a.Wants.JSON():
		return a.json(), asJSON
	case a.Status < 400 || a.Page == "":
		return Text(a.Status, a.Sentence, a.RequestID), plainText
	case strings.HasPrefix(strings.TrimLeft(a.Page, "\ufeff \t\r\n"), "<"):
		return string(ruletemplate.AppendPage(nil, a.Page, &a.Values, escape)), markup
	}
	return string(ruletemplate.AppendPage(nil, a.Page, &a.Values, nil)), plainText
}

// Text is the body if there is no page. id is that of the request, "" if there is none.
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

func (a *Answer) json() string {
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
		panic(err) // a number and two texts
	}
	return string(b) + "\n"
}

// escape keeps what a client has sent from becoming markup.
func escape(to []byte, value string) []byte { return append(to, html.EscapeString(value)...) }
