package fsm

import "strings"

// anchorsToSpaces keeps the letter of an escape, as in \bsig, from becoming part of a word.
var anchorsToSpaces = strings.NewReplacer(`\b`, " ", `\A`, " ", `\Q`, " ", `\W`, " ")

// maskQueryPattern masks a regular expression for a whole query. In the value of a parameter whose
// name suggests a secret, it replaces literal text with \*. The groups remain, because the rule's
// templates need them.
func (m masking) maskQueryPattern(pattern string) string {
	var out, name, literal strings.Builder
	endLiteral := func() {
		text := literal.String()
		if len(text) >= len(`\*`) && !isSwitch(text) {
			text = `\*`
		}
		out.WriteString(text)
		literal.Reset()
	}
	inSecret := false
	for pattern != "" {
		size, isLiteral := scanPatternToken(pattern)
		token := pattern[:size]
		pattern = pattern[size:]
		if inSecret && isLiteral {
			literal.WriteString(token)
			continue
		}
		endLiteral()
		out.WriteString(token)
		switch strings.TrimPrefix(token, `\`) {
		case "&":
			inSecret = false
			name.Reset()
		case "=":
			inSecret = m.isSecretName(name.String()) || m.isSecretName(anchorsToSpaces.Replace(name.String()))
			name.Reset()
		default:
			name.WriteString(token)
		}
	}
	endLiteral()
	return out.String()
}

// scanPatternToken returns the length of the first element of a regular expression, and whether it
// is a literal character of a parameter. Archived hashes must not depend on the version of package
// regexp, so its parser cannot be used.
func scanPatternToken(s string) (size int, isLiteral bool) {
	switch {
	case s[0] == '[':
		return classLength(s), false
	case s[0] == '\\' && len(s) > 1:
		return scanEscape(s)
	case strings.HasPrefix(s, "(?"): // a name or flags
		return lengthThrough(s, ">:)"), false
	case s[0] == '{':
		if rest, isRepetition := strings.CutPrefix(strings.TrimLeft(s[1:], "0123456789,"), "}"); isRepetition {
			return len(s) - len(rest), false
		}
	}
	return 1, !strings.Contains("&.+*?()|^$", s[:1])
}

// scanEscape is scanPatternToken for a backslash and at least one more character.
func scanEscape(s string) (size int, isLiteral bool) {
	switch c := s[1]; {
	case (c == 'p' || c == 'P' || c == 'x') && strings.HasPrefix(s[2:], "{"):
		return lengthThrough(s, "}"), false
	case c == 'p' || c == 'P':
		return min(len(`\pL`), len(s)), false
	case c == 'x':
		return min(len(`\x41`), len(s)), true
	case c == '&', 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z':
		return 2, false
	}
	return 2, true
}

// classLength returns the length of the character class at the start of s.
func classLength(s string) int {
	rest := strings.TrimPrefix(strings.TrimPrefix(s[1:], "^"), "]")
	for len(rest) > 1 && rest[0] != ']' {
		size := 1
		if rest[0] == '\\' {
			size = 2
		} else if strings.HasPrefix(rest, "[:") {
			start := rest[2:min(len(rest), len("[:^xdigit:]"))]
			if name, _, isNamed := strings.Cut(start, ":]"); isNamed {
				size = len("[::]") + len(name)
			}
		}
		rest = rest[size:]
	}
	return min(len(s), len(s)-len(rest)+1)
}

// lengthThrough returns the length of s up to and including the first of chars, or else all of it.
func lengthThrough(s, chars string) int {
	if i := strings.IndexAny(s, chars); i >= 0 {
		return i + 1
	}
	return len(s)
}
