package manager

import (
	"fmt"
	"html/template"
	"net/url"
	"strings"
)

// parameters holds the parameters of the manager page, keyed by lower-case name. For a repeated
// parameter the last value wins, except that alias and context values accumulate, as in MCMP.
type parameters map[string]string

// parseQuery parses name=value pairs separated by &. As in httpd, a plus sign is not decoded to a
// space.
func parseQuery(raw string) (parameters, error) {
	q := parameters{}
	raw = strings.TrimPrefix(raw, "&") // from "?$nonce&Cmd=..." if the page has no nonce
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

// command returns the Cmd parameter in upper case, or "" if it is absent.
func (q parameters) command() string { return strings.ToUpper(q["cmd"]) }

// changesState reports whether the query contains a command that changes state.
func (q parameters) changesState() bool {
	c := q.command()
	return c != "" && c != "INFO" && c != "DUMP"
}

// splitList splits a comma-separated parameter and drops empty elements.
func (q parameters) splitList(name string) []string {
	return strings.FieldsFunc(q[name], func(c rune) bool { return c == ',' })
}

// linkSpelling adjusts the result of url.QueryEscape. parseQuery does not decode a plus sign, and
// scripts search links for names such as /shop and host:server-one.
var linkSpelling = strings.NewReplacer("+", "%20", "%2F", "/", "%3A", ":")

// linkTo returns the path of the page with the nonce, if that is required, and the given name-value pairs.
func (m *manager) linkTo(pairs ...string) string {
	if m.CheckNonce {
		pairs = append([]string{"nonce", m.nonce}, pairs...)
	}
	link, separator := m.path, "?"
	for i := 0; i < len(pairs); i += 2 {
		link += separator + pairs[i] + "=" + linkSpelling.Replace(url.QueryEscape(pairs[i+1]))
		separator = "&"
	}
	return link
}

// linkWithoutCommand returns the link to the page that shows the result of the command in q.
func (m *manager) linkWithoutCommand(q parameters) string {
	if seconds, ok := q["refresh"]; ok {
		return m.linkTo("refresh", seconds)
	}
	return m.linkTo()
}

// hrefAttribute returns the attribute for a result of linkTo, whose values are already percent-encoded.
// The template would write &amp;, which scripts do not decode.
func hrefAttribute(link string) template.HTMLAttr {
	return template.HTMLAttr(`href="` + link + `"`)
}
