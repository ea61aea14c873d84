// Package ruletemplate has what the check of a configuration and the data path must agree on about
// shared.rules: the variables in their texts, and which headers they may change.
package ruletemplate

import (
	"fmt"
	"strings"
)

// Values are what the variables stand for in one request. They may lie in a buffer that is used again.
type Values struct {
	ClientIP  string // the client's address
	Scheme    string // http or https, as the client came
	Host      string // the host that the client asked for, without the port
	RequestID string
}

// variable is the place of a value.
type variable uint8

const (
	none variable = iota
	clientIP
	scheme
	host
	requestID
)

var variables = map[string]variable{"client_ip": clientIP, "scheme": scheme, "host": host, "request_id": requestID}

func (v *Values) of(name variable) string {
	switch name {
	case clientIP:
		return v.ClientIP
	case scheme:
		return v.Scheme
	case host:
		return v.Host
	case requestID:
		return v.RequestID
	}
	return ""
}

// Text is a text with variables.
type Text []part

// part is a piece of a text, and the variable behind it.
type part struct {
	text  string
	value variable
}

// Parse reads a text. $client_ip, $scheme, $host and $request_id are variables, and $$ is a dollar sign.
// Nothing else may follow a dollar sign.
func Parse(s string) (Text, error) {
	var t Text
	var text strings.Builder
	for {
		before, rest, found := strings.Cut(s, "$")
		text.WriteString(before)
		if !found {
			break
		}
		if s, found = strings.CutPrefix(rest, "$"); found {
			text.WriteByte('$')
			continue
		}
		name := rest[:len(rest)-len(strings.TrimLeft(rest, letters))]
		v, known := variables[name]
		if !known {
			return nil, fmt.Errorf("unknown variable $%s: use $client_ip, $scheme, $host or $request_id, or $$ for a literal dollar sign", name)
		}
		t, s = append(t, part{text.String(), v}), rest[len(name):]
		text.Reset()
	}
	if text.Len() > 0 || t == nil {
		t = append(t, part{text: text.String()})
	}
	return t, nil
}

// letters are those of a variable's name.
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

// Append appends the text with the values of a request.
func (t Text) Append(to []byte, v *Values) []byte {
	for i := range t {
		to = append(append(to, t[i].text...), v.of(t[i].value)...)
	}
	return to
}

// String is Append for a text that is a word or a variable alone in most cases: these cost no allocation.
func (t Text) String(v *Values) string {
	if len(t) == 1 && t[0].value == none {
		return t[0].text
	}
	if len(t) == 1 && t[0].text == "" {
		return v.of(t[0].value)
	}
	return string(t.Append(nil, v))
}
