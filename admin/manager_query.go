package admin

import (
	"fmt"
	"net/url"
	"strings"
)

// query has the parameters of the manager page, by name in lower case. If a name comes twice the
// last one counts. Only alias and context add up, as in a worker's message.
type query map[string]string

// parseQuery reads name=value pairs joined by &. Values are decoded as httpd does it: a plus sign
// stays one. An error names the pair and what is wrong with it.
func parseQuery(raw string) (query, error) {
	q := query{}
	if raw == "" {
		return q, nil
	}
	for pair := range strings.SplitSeq(raw, "&") {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("malformed query parameter %q: expected name=value pairs separated by &", pair)
		}
		value, err := url.PathUnescape(value)
		if err != nil {
			return nil, fmt.Errorf("cannot decode query parameter %s: %w", name, err)
		}
		name = strings.ToLower(name)
		if before, again := q[name]; again && (name == "alias" || name == "context") {
			value = before + "," + value
		}
		q[name] = value
	}
	return q, nil
}

// command is the parameter Cmd in capitals, "" if there is none.
func (q query) command() string { return strings.ToUpper(q["cmd"]) }

// changes says whether the query asks for a change.
func (q query) changes() bool {
	c := q.command()
	return c != "" && c != "INFO" && c != "DUMP"
}

// list splits a value at its commas, without empty elements.
func (q query) list(name string) []string {
	return strings.FieldsFunc(q[name], func(c rune) bool { return c == ',' })
}

// link makes an address of the page with the nonce and these names and values.
func (m *manager) link(pairs ...string) string {
	b := "?nonce=" + m.nonce
	for i := 0; i < len(pairs); i += 2 {
		// parseQuery does not read a plus sign as a blank.
		b += "&" + pairs[i] + "=" + strings.ReplaceAll(url.QueryEscape(pairs[i+1]), "+", "%20")
	}
	return b
}
