package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// syntaxFixes recognise common mistakes for which the YAML package's messages are unhelpful. Each
// function returns the corrected line and a description of the mistake.
var syntaxFixes = []func(line string) (mended, say string){codeFence, tabInLine, otherCharacter, unquotedValue, afterColon, withoutColon, textWithColon, textInBraces, backslashInQuotes}

var (
	// needsQuotes matches values that must be quoted: [::1]:80, or a value that starts with a YAML
	// indicator.
	needsQuotes = regexp.MustCompile("(^\\s*|- |: |[\\[{,]\\s*)(\\[[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*\\]:\\d+|[:*@%`][^\\s,\\]}]*)")
	closeColon  = regexp.MustCompile(`^(\s*(?:- )?)([a-z][a-z0-9_]*):(\S.*)$`)
	onlyName    = regexp.MustCompile(`^(\s*(?:- )?[a-z][a-z0-9_]*)\s*$`)
	keyForm     = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	inBraces    = regexp.MustCompile(`([{,] *[\w.-]+: +)([^"'\[{,}\s][^,}]*)`)
	backslashed = regexp.MustCompile(`"([^"']*\\[^"']*)"`)
)

// diagnoseSyntax looks for a known mistake whose correction removes or changes the YAML error. It
// tries the line of the error and then the adjacent lines. It returns the line and description of
// the mistake, or 0.
func diagnoseSyntax(text []byte, at int) (line int, say string) {
	if len(text) > maxDiagnosedBytes {
		return 0, ""
	}
	lines := slices.Collect(bytes.Lines(text))
	before := firstError(text)
	for _, n := range []int{at, at + 1, at - 1} {
		if n < 1 || n > len(lines) {
			continue
		}
		whole := lines[n-1]
		old := strings.TrimRight(string(whole), "\r\n")
		for _, slip := range syntaxFixes {
			mended, say := slip(old)
			if mended == old {
				continue
			}
			lines[n-1] = append([]byte(mended), whole[len(old):]...)
			if firstError(bytes.Join(lines, nil)) != before {
				return n, say
			}
			lines[n-1] = whole
		}
	}
	return 0, ""
}

// firstError returns the first YAML error in any document of text, or "".
func firstError(text []byte) string {
	dec := yaml.NewDecoder(bytes.NewReader(text))
	for {
		if err := dec.Decode(&yaml.Node{}); errors.Is(err, io.EOF) {
			return ""
		} else if err != nil {
			return err.Error()
		}
	}
}

func codeFence(line string) (mended, say string) {
	if !strings.HasPrefix(line, "```") {
		return line, ""
	}
	return "", "the line is a Markdown code fence: remove it"
}

func tabInLine(line string) (mended, say string) {
	rest := strings.TrimLeft(line, " \t")
	if indent := line[:len(line)-len(rest)]; strings.Contains(indent, "\t") {
		return strings.ReplaceAll(indent, "\t", "  ") + rest, "the line is indented with a tab: YAML requires spaces"
	}
	return strings.ReplaceAll(line, "\t", " "), "the line contains a tab where YAML requires a space"
}

func otherCharacter(line string) (mended, say string) {
	return strings.Map(asciiEquivalent, line), describeLookalike(line)
}

func unquotedValue(line string) (mended, say string) {
	m := needsQuotes.FindStringSubmatch(line)
	if m == nil {
		return line, ""
	}
	return needsQuotes.ReplaceAllString(line, `$1"$2"`), `the value must be quoted: "` + m[2] + `"`
}

func afterColon(line string) (mended, say string) {
	m := closeColon.FindStringSubmatch(line)
	if m == nil {
		return line, ""
	}
	return m[1] + m[2] + ": " + m[3], spaceAfter(m[2], m[3])
}

func spaceAfter(key, value string) string {
	return "missing space after the colon: " + key + ": " + value
}

func withoutColon(line string) (mended, say string) {
	m := onlyName.FindStringSubmatch(line)
	if m == nil {
		return line, ""
	}
	return m[1] + ":", "missing colon: " + strings.TrimLeft(m[1], "- ") + ":"
}

// textWithColon quotes a value that contains a colon, as in "503: Sorry: back soon", unless the
// text before the second colon could be a key.
func textWithColon(line string) (mended, say string) {
	key, value, _ := strings.Cut(line, ": ")
	value = strings.TrimSpace(value)
	first, _, again := strings.Cut(value, ": ")
	if !again || keyForm.MatchString(first) {
		return line, ""
	}
	isPlainValue := !strings.ContainsAny(value[:1], "\"'[{|>&*!%@`#")
	isPlainKey := !strings.ContainsAny(key, "\"'[{#")
	if !isPlainValue || !isPlainKey {
		return line, ""
	}
	return key + ": " + strconv.Quote(value), "the value must be quoted: " + strconv.Quote(value)
}

// textInBraces quotes values such as {to: https://a.example/b?c=d}, because a question mark is also
// special in a flow mapping.
func textInBraces(line string) (mended, say string) {
	mended = inBraces.ReplaceAllStringFunc(line, func(item string) string {
		m := inBraces.FindStringSubmatch(item)
		value := strings.TrimRight(m[2], " ")
		if first, _, colon := strings.Cut(value, ": "); !strings.Contains(value, "?") && (!colon || keyForm.MatchString(first)) {
			return item
		}
		if say == "" {
			say = "the value must be quoted: " + strconv.Quote(value)
		}
		return m[1] + strconv.Quote(value)
	})
	return mended, say
}

// backslashInQuotes puts a value such as a Windows path or a regular expression in single quotes.
func backslashInQuotes(line string) (mended, say string) {
	m := backslashed.FindStringSubmatch(line)
	if m == nil {
		return line, ""
	}
	return backslashed.ReplaceAllString(line, "'$1'"), "a backslash starts an escape sequence in double quotes, so use single quotes: '" + m[1] + "'"
}

// asciiEquivalent returns the ASCII character that r resembles, -1 if r is invisible, or else r.
// Word processors, web pages and input methods introduce such characters.
func asciiEquivalent(r rune) rune {
	switch {
	case r <= unicode.MaxASCII:
	case unicode.IsSpace(r):
		return ' '
	case isInvisible(r):
		return -1
	case r >= '！' && r <= '～': // full-width forms, in ASCII order
		return r - '！' + '!'
	case strings.ContainsRune("‐‑‒–—―−", r):
		return '-'
	}
	return r
}

// isInvisible reports whether r is an invisible format character, such as the U+202A that Windows
// puts before a copied path. The zero-width joiner and non-joiner are exempt, because some writing
// systems need them.
func isInvisible(r rune) bool { return unicode.Is(unicode.Cf, r) && r != '\u200c' && r != '\u200d' }

// describeLookalike describes the first character of s that is invisible or resembles an ASCII
// character, or returns "".
func describeLookalike(s string) string {
	for i, r := range s {
		switch m := asciiEquivalent(r); {
		case i == 0 && strings.ContainsRune("“”„‘’", r):
			return fmt.Sprintf("%c is not a quotation mark in YAML: use \" or '", r)
		case m == r:
		case m < 0:
			return fmt.Sprintf("contains the invisible character %U: remove it", r)
		case m == ' ':
			return fmt.Sprintf("contains the whitespace character %U: replace it with a regular space", r)
		default:
			return fmt.Sprintf("contains the character %c (%U): replace it with %c", r, r, m)
		}
	}
	return ""
}

// checkStrayChars returns an error text if s has surrounding whitespace or quotes, or invisible
// characters. In a path, these would silently select a different directory.
func checkStrayChars(s string) string {
	first, _ := utf8.DecodeRuneInString(s)
	last, _ := utf8.DecodeLastRuneInString(s)
	switch {
	case unicode.IsSpace(first) || unicode.IsSpace(last):
		return "must not start or end with whitespace"
	case inQuotes(s):
		return errQuotes.Error()
	case strings.ContainsFunc(s, isInvisible):
		return "must not contain invisible characters"
	}
	return ""
}
