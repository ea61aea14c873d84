package ruletext

import (
	"fmt"
	"slices"
	"strings"
)

// ParseText parses a header value or a body. In addition to the variables of Parse and the references
// of ParseTemplate, it can contain $request_uri and $client_subject.
func (patterns Patterns) ParseText(s string) (Text, error) {
	t, err := parseText(s, patterns.parseTextReference)
	if len(t.References()) > maxReferences {
		return nil, errTooManyReferences
	}
	return t, err
}

// CheckSize returns an error if t has too many captures and variables. ParseText counts only the References, because
// a stored rule can have any number of other variables.
func (t Text) CheckSize() error {
	count := 0
	for _, p := range t {
		if p.value != none {
			count++
		}
	}
	if count > maxReferences {
		return errTooManyReferences
	}
	return nil
}

// parseTextReference parses the variable or capture at the start of s, and returns its length.
func (patterns Patterns) parseTextReference(s string) (p part, length int, err error) {
	name := leadingName(s[1:])
	_, isVariable := variables[name]
	isCapture := strings.HasPrefix(s, "${") || (name != "" && name[0] <= '9')
	switch {
	case isVariable:
		return parseVariable(s)
	case name == "client_subject":
		return part{value: clientSubject}, 1 + len(name), nil
	case name == "request_uri":
		return part{value: reference, reference: &Part{Source: FromTarget, Text: "$" + name}}, 1 + len(name), nil
	case name != "query" && !isCapture:
		return p, 0, fmt.Errorf("unknown variable $%s: use $client_ip, $client_subject, $scheme, $host, $request_uri, $query, $request_id, "+
			"a capture such as $1 or ${name}, or $$ for a literal dollar sign", name)
	}
	found, err := patterns.parseReference(s)
	return part{value: reference, reference: &found}, len(found.Text), err
}

// References returns the parts of t whose values depend on the request before any rewrite: the captures,
// $query and $request_uri.
func (t Text) References() (list []*Part) {
	for _, p := range t {
		if p.reference != nil {
			list = append(list, p.reference)
		}
	}
	return list
}

// HasSubject reports whether t contains $client_subject.
func (t Text) HasSubject() bool {
	return slices.ContainsFunc(t, func(p part) bool { return p.value == clientSubject })
}

// IsLiteral reports whether t has neither variables nor captures.
func (t Text) IsLiteral() bool { return len(t) == 1 && t[0].value == none }
