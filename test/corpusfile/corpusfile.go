// Package corpusfile reads the data files of proxy/corpus, whose documentation describes the format.
package corpusfile

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// A Side is the line prefix that identifies who performs a step.
type Side string

// The sides of a conversation.
const (
	ClientSends Side = "> "
	WorkerGets  Side = "  > "
	WorkerSends Side = "  < "
	ClientGets  Side = "< "
)

// A Step is one message of a case, or a keyword such as "ok" that stands for a message.
type Step struct {
	Side Side
	Text string   // the bytes, or a keyword
	Word bool     // Text is a keyword
	Raw  []string // the lines as written in the file
}

// A Case is one block of a data file.
type Case struct {
	Name  string
	Place string            // file:line
	Words map[string]string // the options after the name
	Steps []Step
}

// Has reports whether the case has an option.
func (c *Case) Has(word string) bool {
	_, ok := c.Words[word]
	return ok
}

// Read reads the cases of a data file.
func Read(t testing.TB, file string) []*Case {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var (
		list []*Case
		c    *Case
		seen = map[string]bool{}
		n    = 0
	)
	fail := func(format string, args ...any) {
		t.Helper()
		t.Fatalf("%s:%d: %s", file, n, fmt.Sprintf(format, args...))
	}
	for line := range strings.Lines(string(b)) {
		n++
		line = strings.TrimSuffix(line, "\n")
		switch {
		case line == "":
			c = nil
			continue
		case strings.HasPrefix(line, "#"):
			continue
		case c == nil:
			fields := strings.Fields(line)
			c = &Case{Name: fields[0], Place: fmt.Sprintf("%s:%d", file, n), Words: map[string]string{}}
			for _, w := range fields[1:] {
				k, v, _ := strings.Cut(w, "=")
				c.Words[k] = v
			}
			if seen[c.Name] {
				fail("%s is there twice", c.Name)
			}
			seen[c.Name] = true
			list = append(list, c)
			continue
		}
		var who Side
		for _, p := range []Side{ClientSends, WorkerGets, WorkerSends, ClientGets} {
			if strings.HasPrefix(line, string(p)) {
				who = p
			}
		}
		if who == "" {
			fail("a line of nobody: %q", line)
		}
		raw := line[len(who):]
		text, err := Unescape(raw)
		if err != nil {
			fail("%v", err)
		}
		s := Step{Side: who, Text: text, Raw: []string{raw}}
		last := len(c.Steps) - 1
		more := last >= 0 && c.Steps[last].Side == who && !c.Steps[last].Word
		s.Word = isWord(who, raw) && !(more && raw == "ok") // within a message, "ok" is body text rather than a keyword
		if more && !s.Word {
			c.Steps[last].Text += s.Text
			c.Steps[last].Raw = append(c.Steps[last].Raw, raw)
		} else {
			c.Steps = append(c.Steps, s)
		}
	}
	return list
}

// isWord reports whether raw is a keyword.
func isWord(who Side, raw string) bool {
	switch {
	case strings.HasPrefix(raw, "(") && strings.HasSuffix(raw, ")"):
		return true
	case who == WorkerSends || who == ClientGets:
		first, _, _ := strings.Cut(raw, " ")
		first, _, _ = strings.Cut(first, "|")
		n, err := strconv.Atoi(first)
		return raw == "ok" || raw == "ok closed" || (err == nil && len(first) == 3 && n >= 100)
	}
	return false
}

// Unescape converts a line of a data file to bytes.
func Unescape(s string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			return "", fmt.Errorf("%q ends with a backslash", s)
		}
		switch s[i] {
		case 'r':
			b.WriteByte('\r')
		case 'n':
			b.WriteByte('\n')
		case 't':
			b.WriteByte('\t')
		case '0':
			b.WriteByte(0)
		case '\\':
			b.WriteByte('\\')
		case 'x':
			if i+2 >= len(s) {
				return "", fmt.Errorf("%q: a byte has two digits", s)
			}
			n, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
			if err != nil {
				return "", fmt.Errorf("%q: %w", s, err)
			}
			b.WriteByte(byte(n))
			i += 2
		case '*':
			count, rest, ok := strings.Cut(s[i+1:], "{")
			what, _, closed := strings.Cut(rest, "}")
			n, err := strconv.Atoi(count)
			if !ok || !closed || err != nil {
				return "", fmt.Errorf("%q: not of the form \\*N{text}", s)
			}
			text, err := Unescape(what)
			if err != nil {
				return "", err
			}
			b.WriteString(strings.Repeat(text, n))
			i += len(count) + len(what) + 2
		default:
			return "", fmt.Errorf("%q: \\%c means nothing", s, s[i])
		}
	}
	return b.String(), nil
}
