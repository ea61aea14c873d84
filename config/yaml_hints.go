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

// slips are mistakes that the YAML package reports in words that do not lead to them. Each function
// returns the line without the mistake, and what to say about it.
var slips = []func(line string) (mended, say string){codeFence, tabInLine, otherCharacter, unquoted, afterColon, withoutColon, textWithColon, textInBraces}

var (
	// A value that the value must be quoted: [::1]:80, or one with a first character that means something in YAML.
	needsQuotes = regexp.MustCompile("(^\\s*|- |: |[\\[{,]\\s*)(\\[[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*\\]:\\d+|[:*@%`][^\\s,\\]}]*)")
	closeColon  = regexp.MustCompile(`^(\s*(?:- )?)([a-z][a-z0-9_]*):(\S.*)$`)
	onlyName    = regexp.MustCompile(`^(\s*(?:- )?[a-z][a-z0-9_]*)\s*$`)
	keyForm     = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)
	inBraces    = regexp.MustCompile(`([{,] *[\w.-]+: +)([^"'\[{,}\s][^,}]*)`)
)

// explain looks for a slip that causes an error of the YAML package: without it the text has another
// error, or none. It looks at the line of the error, then at the lines around it. It returns the line
// of the slip, or 0.
func explain(text []byte, at int) (line int, say string) {
	lines := slices.Collect(bytes.Lines(text))
	before := firstError(text)
	for _, n := range []int{at, at + 1, at - 1} {
		if n < 1 || n > len(lines) {
			continue
		}
		whole := lines[n-1]
		old := strings.TrimRight(string(whole), "\r\n")
		for _, slip := range slips {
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

// firstError is the first error of the YAML package in all documents of a text.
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
	return strings.Map(meant, line), lookalike(line)
}

func unquoted(line string) (mended, say string) {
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

// textWithColon knows 503: Sorry: back soon. What stands before the second colon may be a key, too.
func textWithColon(line string) (mended, say string) {
	key, value, _ := strings.Cut(line, ": ")
	value = strings.TrimSpace(value)
	first, _, again := strings.Cut(value, ": ")
	if !again || keyForm.MatchString(first) || strings.ContainsAny(value[:1], "\"'[{|>&*!%@`#") || strings.ContainsAny(key, "\"'[{#") {
		return line, ""
	}
	return key + ": " + strconv.Quote(value), "the value must be quoted: " + strconv.Quote(value)
}

// textInBraces knows {to: https://a.example/b?c=d}: in braces a question mark has a meaning, too.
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

// meant returns the character of a keyboard that r stands for. Word processors, web pages and editors for
// other scripts put others in their place, which look the same, or like nothing. -1: none.
func meant(r rune) rune {
	switch {
	case r <= unicode.MaxASCII:
	case unicode.IsSpace(r):
		return ' '
	case unseen(r):
		return -1
	case r >= '！' && r <= '～': // the wide forms of ASCII, in its order
		return r - '！' + '!'
	case strings.ContainsRune("‐‑‒–—―−", r):
		return '-'
	}
	return r
}

// unseen knows characters that show nothing and have no meaning in a value, such as U+202A, which Windows
// puts before a path that is copied. The two joiners have one, in some scripts.
func unseen(r rune) bool { return unicode.Is(unicode.Cf, r) && r != '\u200c' && r != '\u200d' }

// lookalike names a character of s that stands for another one of the keyboard; "" if there is none.
func lookalike(s string) string {
	for i, r := range s {
		switch m := meant(r); {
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

// checkEnds says what is around a text, or hidden in it, that cannot be meant: a folder of such a name would
// be another one.
func checkEnds(s string) string {
	first, _ := utf8.DecodeRuneInString(s)
	last, _ := utf8.DecodeLastRuneInString(s)
	switch {
	case unicode.IsSpace(first) || unicode.IsSpace(last):
		return "must not start or end with whitespace"
	case inQuotes(s):
		return errQuotes.Error()
	case strings.ContainsFunc(s, unseen):
		return "must not contain invisible characters"
	}
	return ""
}
