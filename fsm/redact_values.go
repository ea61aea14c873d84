package fsm

import (
	"slices"
	"strings"
)

// This file finds and masks the secrets within one value. A masked value is never longer than the
// original, so it cannot exceed a limit, and masking it again changes nothing.

// hasSecret guesses from the header's name whether its value is an unmasked secret.
func (m masking) hasSecret(h Header) bool {
	return h.Value != "" && h.Value != "*" && m.isSecretName(h.Name)
}

// isSwitch reports whether a value only turns something on or off, as in X-Cache-Bypass: 1.
func isSwitch(value string) bool {
	return slices.Contains([]string{"0", "1", "true", "false", "yes", "no", "on", "off"}, Lower(value))
}

// hasSecretLiteral is the test for a value in which a dollar sign has no meaning.
func (m masking) hasSecretLiteral(h Header) bool { return m.hasSecret(h) && !isSwitch(h.Value) }

// hasSecretInParameter is the test for a query parameter that can contain variables and captures.
func (m masking) hasSecretInParameter(h Header) bool {
	if m == maskingAll {
		return m.hasSecretLiteral(h) && !hasOnlyReferences(h.Value)
	}
	return m.hasSecretLiteral(h) && !startsWithReference(h.Value)
}

func startsWithReference(value string) bool {
	return strings.HasPrefix(value, "$") && !strings.HasPrefix(value, "$$")
}

// hasOnlyReferences reports whether a value consists of variables, captures and separators, such as
// $scheme://$host. An authentication scheme can precede them.
func hasOnlyReferences(value string) bool {
	value = strings.TrimPrefix(strings.TrimPrefix(value, "Bearer "), "Basic ")
	for {
		value = strings.TrimLeft(value, "-:/.,;= ")
		switch {
		case len(value) < 2 || !startsWithReference(value):
			return value == ""
		case value[1] == '{':
			value = value[lengthThrough(value, "}"):]
		case '0' <= value[1] && value[1] <= '9':
			value = value[2:]
		default:
			value = strings.TrimLeft(value[1:], "abcdefghijklmnopqrstuvwxyz_")
		}
	}
}

// hasSecretInTemplate is the test for a header value that can contain variables and captures.
// Their values come from the request, so only the text around them can be a secret.
func (m masking) hasSecretInTemplate(h Header) bool {
	if !m.hasSecretLiteral(h) {
		return false
	}
	if Lower(h.Name) != "cookie" {
		return !hasOnlyReferences(h.Value)
	}
	for cookie := range strings.SplitSeq(h.Value, ";") {
		_, value, _ := strings.Cut(cookie, "=")
		if startsWithReference(value) {
			cookie = value // the name of a cookie is no secret
		}
		if !hasOnlyReferences(cookie) {
			return true
		}
	}
	return false
}

// MaskURLQuery masks the user info of a URL, and the values of the parameters in its path, query and
// fragment, as NoValues does. The URL cannot contain variables.
func MaskURLQuery(url string) string { return maskingAll.maskURL(url, false) }

func (m masking) maskURL(url string, hasReferences bool) string {
	isSecret := m.hasSecretLiteral
	if hasReferences {
		isSecret = m.hasSecretInParameter
	}
	return m.maskURLParameters(url, isSecret)
}

func (m masking) maskURLParameters(url string, isSecret func(Header) bool) string {
	url, fragment, hasFragment := strings.Cut(maskUserInfo(url), "#")
	url, query, hasQuery := strings.Cut(url, "?")
	if m >= masking8 {
		url = m.maskPathParameters(url, isSecret)
	}
	if hasQuery {
		url += "?" + m.maskParameters(query, isSecret)
	}
	if hasFragment {
		url += "#" + m.maskParameters(fragment, isSecret)
	}
	return url
}

// maskPathParameters masks a path such as /a;sig=1234/b.
func (m masking) maskPathParameters(path string, isSecret func(Header) bool) string {
	if !strings.Contains(path, ";") {
		return path
	}
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if name, parameters, ok := strings.Cut(segment, ";"); ok {
			segments[i] = name + ";" + m.maskParameter(parameters, isSecret)
		}
	}
	return strings.Join(segments, "/")
}

func (m masking) maskParameters(query string, isSecret func(Header) bool) string {
	parameters := strings.Split(query, "&")
	for i, p := range parameters {
		parameters[i] = m.maskParameter(p, isSecret)
		if m == maskingAll && !strings.Contains(p, "=") && isSecret(Header{Value: p}) {
			parameters[i] = "*" // a token can stand alone
		}
	}
	return strings.Join(parameters, "&")
}

// maskParameter masks NAME=VALUE. Only some servers take a semicolon for a separator, so it can start a
// secret parameter, but does not end one.
func (m masking) maskParameter(p string, isSecret func(Header) bool) string {
	for rest := p; rest != ""; {
		name, value, _ := strings.Cut(rest, "=")
		if isSecret(Header{name, value}) {
			return strings.TrimSuffix(p, value) + "*"
		}
		if m < masking8 {
			break
		}
		_, rest, _ = strings.Cut(value, ";")
	}
	return p
}

// maskUserInfo replaces the user info of a URL with "*".
func maskUserInfo(url string) string {
	scheme, rest, ok := strings.Cut(url, "//")
	if !ok {
		return url
	}
	end := len(rest)
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		end = i
	}
	at := strings.LastIndexByte(rest[:end], '@')
	if at < 1 || rest[:at] == "*" {
		return url
	}
	return scheme + "//*" + rest[at:]
}
