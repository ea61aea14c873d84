package http1

import (
	"bytes"

	"github.com/quorate/quorate/internal/bytesconv"
)

// ValidMethod reports whether s is a token.
func ValidMethod[T Text](s T) bool { return allInClass(s, inToken) }

// ValidFieldName reports whether s is a token.
func ValidFieldName[T Text](s T) bool { return allInClass(s, inToken) }

// ValidFieldValue reports whether s is a valid field value: it has no control characters except
// HTAB, and no leading or trailing whitespace (RFC 9110, section 5.5).
func ValidFieldValue[T Text](s T) bool {
	if len(s) == 0 {
		return true
	}
	if isBlank(s[0]) || isBlank(s[len(s)-1]) {
		return false
	}
	return scanText(bytesconv.UnsafeBytes(s), 0) == len(s)
}

// ValidTarget reports whether s is "*" or a path with an optional query. The bytes 0x21 to 0xFF are
// allowed, except for "#", 0x7F, and "\" in the path.
func ValidTarget[T Text](s T) bool {
	if len(s) == 0 || s[0] != '/' {
		return len(s) == 1 && s[0] == '*'
	}
	for i := range len(s) {
		if classes[s[i]]&(inTarget|backslash) != inTarget {
			return bytes.IndexByte(bytesconv.UnsafeBytes(s[:i]), '?') >= 0 && allInClass(s[i:], inTarget)
		}
	}
	return true
}

// ValidHost reports whether s is a single host (a name, an IPv4 address or a bracketed IPv6
// address) with an optional port from 1 to 65535. Userinfo, lists and "%" are rejected.
func ValidHost[T Text](s T) bool {
	i := 0
	if len(s) > 0 && s[0] == '[' {
		for i < len(s) && s[i] != ']' {
			i++
		}
		if i == len(s) || !validIPv6(s[1:i]) {
			return false
		}
		i++
	} else {
		for i < len(s) && classes[s[i]]&inHost != 0 {
			i++
		}
		if i == 0 {
			return false
		}
	}
	return i == len(s) || (s[i] == ':' && validPort(s[i+1:]))
}

func validPort[T Text](s T) bool {
	n := 0
	for i := range len(s) {
		if classes[s[i]]&isDigit == 0 || i == 5 {
			return false
		}
		n = n*10 + int(s[i]-'0')
	}
	return 1 <= n && n <= 65535
}

// validIPv6 reports whether s consists of eight groups of 1 to 4 hex digits. One "::" can replace
// some of the groups, and an IPv4 address the last two (RFC 3986, section 3.2.2).
func validIPv6[T Text](s T) bool {
	groups, short := 0, false
	for i := 0; i < len(s); {
		if s[i] == ':' { // a single colon is valid only between two groups
			if i+1 < len(s) && s[i+1] == ':' {
				if short {
					return false
				}
				short = true
				i += 2
				continue
			}
			if i == 0 || s[i-1] == ':' || i+1 == len(s) {
				return false
			}
			i++
		}
		start := i
		for i < len(s) && classes[s[i]]&isHex != 0 {
			i++
		}
		if i < len(s) && s[i] == '.' {
			groups += 2
			if !validIPv4(s[start:]) {
				return false
			}
			break
		}
		if i == start || i-start > 4 || (i < len(s) && s[i] != ':') {
			return false
		}
		groups++
	}
	if short { // "::" stands for at least one group
		return groups < 8
	}
	return groups == 8
}

func validIPv4[T Text](s T) bool {
	var dots, digits, n int
	for i := range len(s) {
		switch c := s[i]; {
		case c == '.' && digits > 0:
			dots++
			digits, n = 0, 0
		case classes[c]&isDigit != 0 && !(digits > 0 && n == 0):
			digits++
			n = n*10 + int(c-'0')
			if n > 255 {
				return false
			}
		default:
			return false
		}
	}
	return dots == 3 && digits > 0
}
