// Package rewrite changes the heads of requests and answers as shared.rules say: their headers, and the
// addresses in answers to a request whose path a rule has changed. It does no I/O.
package rewrite

import (
	"bytes"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// Header is what is done to the headers with one name.
type Header struct {
	Name  string
	Drop  bool                // the lines that are there go
	Lines []ruletemplate.Text // these values come
}

// Headers are the changes to one head. Each name is there once.
type Headers []*Header

// ForRequests reads request_headers of a rule. What may not be changed is left out: the configuration was
// checked, but the log may be older than a check.
func ForRequests(c *fsm.HeaderChanges) Headers { return read(c, ruletemplate.CheckRequestHeader) }

// ForAnswers reads response_headers of a rule.
func ForAnswers(c *fsm.HeaderChanges) Headers { return read(c, ruletemplate.CheckResponseHeader) }

func read(c *fsm.HeaderChanges, check func(change, name string) error) (all Headers) {
	change := func(how, name string, values ...fsm.Header) {
		if check(how, name) != nil {
			return
		}
		at := all.find(name)
		if at == nil {
			at = &Header{Name: name}
			all = append(all, at)
		}
		at.Drop = at.Drop || how != ruletemplate.Add
		for _, v := range values {
			if text, err := ruletemplate.ParseValue(v.Value); err == nil {
				at.Lines = append(at.Lines, text)
			}
		}
	}
	for _, name := range c.Remove {
		change(ruletemplate.Remove, name)
	}
	for _, h := range c.Set {
		change(ruletemplate.Set, h.Name, h)
	}
	for _, h := range c.Add {
		change(ruletemplate.Add, h.Name, h)
	}
	return all
}

func (all Headers) find(name string) *Header {
	for _, h := range all {
		if strings.EqualFold(h.Name, name) {
			return h
		}
	}
	return nil
}

// With adds the changes of a later rule: those to names that no earlier one has.
func (all Headers) With(later Headers) Headers {
	earlier := all
	for _, h := range later {
		if earlier.find(h.Name) == nil {
			all = append(all, h)
		}
	}
	return all
}

// Drops says whether lines with this name go.
func (all Headers) Drops(name string) bool {
	for _, h := range all {
		if h.Drop && len(h.Name) == len(name) && alike(h.Name, name) {
			return true
		}
	}
	return false
}

// drops is Drops for a whole line.
func (all Headers) drops(line []byte) bool {
	for _, h := range all {
		if n := len(h.Name); h.Drop && len(line) > n && line[n] == ':' && alike(h.Name, view(line[:n])) {
			return true
		}
	}
	return false
}

// alike compares names of equal length. An underscore is as good as a hyphen: for many applications Remote_User
// is Remote-User, and who removes one does not want the other one of a client.
func alike(a, b string) bool {
	for i := range len(a) {
		if a[i] != b[i] && fold(a[i]) != fold(b[i]) {
			return false
		}
	}
	return true
}

func fold(c byte) byte {
	switch {
	case 'A' <= c && c <= 'Z':
		return c + 'a' - 'A'
	case c == '_':
		return '-'
	}
	return c
}

// Value is what a header is set to, "" if the rules do not set it.
func (all Headers) Value(name string, v *ruletemplate.Values) string {
	if h := all.find(name); h != nil && h.Drop && len(h.Lines) > 0 {
		return h.Lines[0].String(v)
	}
	return ""
}

// FirstLine returns the first value that the rules set or add for a header, or "" if there is none.
func (all Headers) FirstLine(name string, v *ruletemplate.Values) string {
	if h := all.find(name); h != nil && len(h.Lines) > 0 {
		return h.Lines[0].String(v)
	}
	return ""
}

// Request changes the header lines of a request, which begin at from in head and have no empty line behind them
// yet. lines is their number.
func (all Headers) Request(head []byte, from, lines int, v *ruletemplate.Values) ([]byte, int) {
	if len(all) == 0 {
		return head, lines
	}
	to := from // what stays ends here
	for next := from; next < len(head); {
		line := head[next:]
		line = line[:bytes.IndexByte(line, '\n')+1]
		switch {
		case all.drops(line):
			lines--
		case to == next:
			to += len(line)
		default:
			to += copy(head[to:], line)
		}
		next += len(line)
	}
	head = head[:to]
	for _, h := range all {
		for _, value := range h.Lines {
			head = append(append(head, h.Name...), ": "...)
			head = append(value.Append(head, v), "\r\n"...)
			lines++
		}
	}
	return head, lines
}
