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

	Source ValueSource // can be nil
}

// A ValueSource supplies the values that few requests need.
type ValueSource interface {
	// FileValue returns the contents of a file; see FromFile.
	FileValue(name string) string
	// ClientSubject returns the subject of the client's verified certificate, or "".
	ClientSubject() string
	// ReferenceValue returns the value of an element of Text.References.
	ReferenceValue(*Part) string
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
	clientSubject
	reference // the value of part.reference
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
	case none:
		return ""
	}
	switch {
	case v.Source == nil:
		return ""
	case p.value == file:
		return v.Source.FileValue(p.file)
	case p.value == clientSubject:
		return v.Source.ClientSubject()
	}
	return v.Source.ReferenceValue(p.reference)
}

// A Text is a parsed template.
type Text []part

// A part is literal text followed by an optional variable.
type part struct {
	text      string
	value     variable
	file      string
	reference *Part
}

// FromFile returns the Text that expands to the contents of a file.
func FromFile(name string) Text { return Text{{value: file, file: name}} }

// Parse parses a template. The variables are $client_ip, $scheme, $host and $request_id, and $$ is
// a literal dollar sign. Any other use of a dollar sign is an error.
func Parse(s string) (Text, error) { return parseText(s, parseVariable) }

// parseVariable parses the variable at the start of s, and returns its length.
func parseVariable(s string) (p part, length int, err error) {
	name := leadingName(s[1:])
	v, known := variables[name]
	if !known {
		return p, 0, fmt.Errorf("unknown variable $%s: use $client_ip, $scheme, $host or $request_id, or $$ for a literal dollar sign", name)
	}
	return part{value: v}, 1 + len(name), nil
}

// parseText parses a template. It calls parseDollar with the text from each dollar sign that is not doubled.
func parseText(s string, parseDollar func(string) (p part, length int, err error)) (Text, error) {
	var t Text
	var text strings.Builder
	for {
		before, rest, found := strings.Cut(s, "$")
		text.WriteString(before)
		if !found {
			break
		}
		if strings.HasPrefix(rest, "$") {
			text.WriteByte('$')
			s = rest[1:]
			continue
		}
		s = s[len(before):]
		p, length, err := parseDollar(s)
		if err != nil {
			return nil, err
		}
		p.text = text.String()
		t = append(t, p)
		s = s[length:]
		text.Reset()
	}
	if text.Len() > 0 || t == nil {
		t = append(t, part{text: text.String()})
	}
	return t, nil
}

// leadingName returns the variable name at the start of s, which can be empty.
func leadingName(s string) string { return s[:len(s)-len(strings.TrimLeft(s, nameChars))] }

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
