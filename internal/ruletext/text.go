// Package ruletext contains the parts of shared.rules on which configuration validation and the
// data path must agree: the template variables, and the headers that rules can change.
package ruletext

import (
	"fmt"
	"strings"
)

// Values holds the values of the variables for one request. The strings may alias a reused buffer.
type Values struct {
	ClientIP  string // the client's address
	Scheme    string // http or https, as used by the client
	Host      string // the requested host, without the port
	RequestID string

	Files interface{ HeaderValue(file string) string } // can be nil; see FromFile
}

// A variable identifies a field of Values.
type variable uint8

const (
	none variable = iota
	clientIP
	scheme
	host
	requestID
	file // the contents of the file that part.file names
)

var variables = map[string]variable{"client_ip": clientIP, "scheme": scheme, "host": host, "request_id": requestID}

func (v *Values) valueOf(p *part) string {
	switch p.value {
	case clientIP:
		return v.ClientIP
	case scheme:
		return v.Scheme
	case host:
		return v.Host
	case requestID:
		return v.RequestID
	case file:
		if v.Files != nil {
			return v.Files.HeaderValue(p.file)
		}
	}
	return ""
}

// A Text is a parsed template.
type Text []part

// A part is literal text followed by an optional variable.
type part struct {
	text  string
	value variable
	file  string
}

// FromFile returns the Text that expands to the contents of a file.
func FromFile(name string) Text { return Text{{value: file, file: name}} }

// Parse parses a template. The variables are $client_ip, $scheme, $host and $request_id, and $$ is
// a literal dollar sign. Any other use of a dollar sign is an error.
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
		name := rest[:len(rest)-len(strings.TrimLeft(rest, nameChars))]
		v, known := variables[name]
		if !known {
			return nil, fmt.Errorf("unknown variable $%s: use $client_ip, $scheme, $host or $request_id, or $$ for a literal dollar sign", name)
		}
		t, s = append(t, part{text: text.String(), value: v}), rest[len(name):]
		text.Reset()
	}
	if text.Len() > 0 || t == nil {
		t = append(t, part{text: text.String()})
	}
	return t, nil
}

// nameChars are the characters allowed in a variable name.
const nameChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

// Append appends the template to the given buffer, substituting the variables from v.
func (t Text) Append(to []byte, v *Values) []byte {
	for i := range t {
		to = append(append(to, t[i].text...), v.valueOf(&t[i])...)
	}
	return to
}

// String returns the expanded template. It does not allocate in the common cases of plain text or a
// single variable.
func (t Text) String(v *Values) string {
	if len(t) == 1 && t[0].value == none {
		return t[0].text
	}
	if len(t) == 1 && t[0].text == "" {
		return v.valueOf(&t[0])
	}
	return string(t.Append(nil, v))
}
