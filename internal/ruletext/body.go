package ruletext

import (
	"encoding/json"
	"errors"
	"html"
	"mime"
	"strings"
)

// A Body is the parsed body of a rule with `action: respond`.
type Body struct {
	Text        Text
	ContentType string // "" if the body is empty and the rule sets no type

	escape func(string) string // makes a value harmless in this type; nil for plain text
}

var errValueInMarkup = errors.New("captures, $query, $request_uri and $client_subject could add a script to a body of this type; " +
	"set Content-Type to text/plain or application/json in response_headers, or remove them")

// ParseBody parses a body. Without a contentType, it is HTML or plain text, like an error page.
//
// No escaping is safe everywhere in HTML, as in a script or an href. Only plain text and JSON can therefore
// contain the values that the author of a link chooses.
func (patterns Patterns) ParseBody(body, contentType string) (b Body, err error) {
	b.Text, err = patterns.ParseText(body)
	if err != nil {
		return b, err
	}
	switch {
	case contentType != "" || body == "":
		b.ContentType = contentType
	case LooksLikeHTML(body):
		b.ContentType = "text/html; charset=utf-8"
	default:
		b.ContentType = "text/plain; charset=utf-8"
	}
	mediaType, _, err := mime.ParseMediaType(b.ContentType)
	isJSON := mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
	switch {
	case err == nil && mediaType == "text/plain":
	case err == nil && isJSON:
		b.escape = escapeJSON
	case len(b.Text.References()) > 0 || b.Text.HasSubject():
		return b, errValueInMarkup
	default:
		b.escape = html.EscapeString
	}
	return b, nil
}

// Expand returns the body for a request.
func (b *Body) Expand(v *Values) string {
	if b.escape == nil || b.Text.IsLiteral() {
		return b.Text.String(v)
	}
	var out strings.Builder
	for i := range b.Text {
		out.WriteString(b.Text[i].text)
		out.WriteString(b.escape(v.valueOf(&b.Text[i])))
	}
	return out.String()
}

// escapeJSON returns the contents of a JSON string.
func escapeJSON(value string) string {
	quoted, _ := json.Marshal(value) // a string cannot fail
	return string(quoted[1 : len(quoted)-1])
}

// StatusAllowsBody reports whether a final response with this status can have content (RFC 9110, section 15).
func StatusAllowsBody(status int) bool { return status != 204 && status != 205 && status != 304 }
