package forwarded

import (
	"strings"

	"github.com/quorate/quorate/proxy/http1"
)

// hop is one element of a Forwarded header: what one proxy reports about its client. Quoted values keep their
// quotes, and absent parameters are empty.
type hop struct{ client, scheme, host string }

// cutLastElement parses the last element of a Forwarded value (RFC 7239, section 4) and returns the text before it.
// ok is false if the element is malformed.
//
// The value is parsed from the right because proxies append to whatever the client has sent. From the left, a quote
// that the client leaves open would swallow the elements of the trusted proxies.
//
// Two common deviations from the grammar are accepted: whitespace around semicolons, and unquoted values that
// contain a port or an IPv6 address.
func cutLastElement(s string) (h hop, before string, ok bool) {
	for {
		s = strings.TrimRight(s, " \t;")
		if s == "" || s[len(s)-1] == ',' {
			return h, s, true
		}
		var name, value string
		if s, name, value, ok = cutLastPair(s); !ok || !h.setParameter(name, value) {
			return hop{}, "", false
		}
	}
}

// setParameter records a parameter. It returns false if the parameter is repeated.
func (h *hop) setParameter(name, value string) bool {
	var parameter *string
	switch {
	case strings.EqualFold(name, "for"):
		parameter = &h.client
	case strings.EqualFold(name, "proto"):
		parameter = &h.scheme
	case strings.EqualFold(name, "host"):
		parameter = &h.host
	default:
		return true
	}
	if *parameter != "" {
		return false
	}
	*parameter = value
	return true
}

// cutLastPair parses the name=value pair at the end of s, which is not empty. A quoted value keeps its quotes.
func cutLastPair(s string) (before, name, value string, ok bool) {
	start := valueStart(s)
	if start < 1 || s[start-1] != '=' {
		return "", "", "", false
	}
	s, value = s[:start-1], s[start:]
	separator := strings.LastIndexAny(s, ",;")
	name = strings.TrimLeft(s[separator+1:], " \t")
	return s[:separator+1], name, value, http1.ValidFieldName(name)
}

// valueStart returns the index at which the value at the end of s starts, or -1 if s does not end in a value.
func valueStart(s string) int {
	end := len(s) - 1
	if s[end] != '"' {
		i := len(s)
		for i > 0 && (http1.ValidFieldName(s[i-1:i]) || strings.IndexByte(":[]", s[i-1]) >= 0) {
			i--
		}
		if i == len(s) {
			return -1
		}
		return i
	}
	if isEscaped(s, end) {
		return -1
	}
	for i := end - 1; i >= 0; i-- {
		if s[i] == '"' && !isEscaped(s, i) {
			return i
		}
	}
	return -1
}

// isEscaped reports whether an odd number of backslashes precedes s[i].
func isEscaped(s string, i int) bool {
	return (i-len(strings.TrimRight(s[:i], `\`)))%2 == 1
}
