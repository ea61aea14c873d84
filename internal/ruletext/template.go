package ruletext

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Source is the part of a request from which a value in a Template comes. It determines how the
// value is escaped and where it is allowed.
type Source uint8

// The sources.
const (
	Literal    Source = iota
	FromScheme        // $scheme
	FromHost          // $host, or a capture of the host
	FromPath          // a capture of the decoded path
	FromQuery         // $query, or a capture of the query string, which is still percent-encoded
	FromValue         // a capture of a header, cookie, query parameter or method
	FromTarget        // $request_uri, which only a Text can contain
)

// SourceOfField returns the Source of a condition with the given `field`, which can be empty.
func SourceOfField(field string) Source {
	switch field {
	case "host":
		return FromHost
	case "path":
		return FromPath
	case "query":
		return FromQuery
	}
	return FromValue
}

// Patterns lists the patterns whose captures a rule's templates can use: first path_regex, then the
// regex of each condition. The Pattern of an item is nil if there is none or if it is negated.
type Patterns []SourcedPattern

// A SourcedPattern is a pattern and the part of the request that it is matched against.
type SourcedPattern struct {
	Pattern *Pattern
	Source  Source
}

// A Template is a parsed rewrite_path, rewrite_query or component of a redirect target.
type Template []Part

// A Part is literal text, a variable or a capture.
type Part struct {
	Source  Source
	Text    string // the literal text, or the variable or capture as it is written
	Capture bool
	Pattern int // for a capture: the index in Patterns
	Group   int // for a capture: the number of the group
}

// maxReferences is the maximum number of variables and captures in a Template or Text.
const maxReferences = 32

var errTooManyReferences = fmt.Errorf("must contain at most %d captures and variables", maxReferences)

var templateVariables = map[string]Source{"scheme": FromScheme, "host": FromHost, "query": FromQuery}

// ParseTemplate parses text with the references $0 to $9, ${name}, $scheme, $host and $query. $$ is
// a literal dollar sign.
func (patterns Patterns) ParseTemplate(s string) (t Template, err error) {
	for references := 0; s != ""; {
		var p Part
		switch end := strings.IndexByte(s, '$'); {
		case end < 0:
			p.Text, s = s, ""
		case end > 0:
			p.Text, s = s[:end], s[end:]
		case strings.HasPrefix(s, "$$"):
			p.Text, s = "$", s[2:]
		default:
			if p, err = patterns.parseReference(s); err != nil {
				return nil, err
			}
			if references++; references > maxReferences {
				return nil, errTooManyReferences
			}
			s = s[len(p.Text):]
		}
		t = append(t, p)
	}
	return t, nil
}

// parseReference parses the variable or capture at the start of s.
func (patterns Patterns) parseReference(s string) (Part, error) {
	rest, braced := strings.CutPrefix(s[1:], "{")
	name := leadingName(rest)
	numbered := name != "" && name[0] <= '9' && (!braced || len(name) == 1)
	if numbered {
		name = name[:1]
	}
	text := "$" + name
	if braced {
		if text = "${" + name + "}"; !strings.HasPrefix(s, text) {
			return Part{}, fmt.Errorf("${%s lacks the closing brace", name)
		}
	}
	if numbered {
		group := int(name[0] - '0')
		if len(patterns) == 0 || patterns[0].Pattern == nil {
			return Part{}, fmt.Errorf("%s requires path_regex in the same rule; for a capture of a condition, use a named group and ${name}", text)
		}
		if group > patterns[0].Pattern.NumSubexp() {
			return Part{}, fmt.Errorf("%s: path_regex has no group %d", text, group)
		}
		return Part{Source: FromPath, Text: text, Capture: true, Group: group}, nil
	}
	var found []Part
	for i, p := range patterns {
		if p.Pattern == nil || !braced || name == "" {
			continue
		}
		for group, groupName := range p.Pattern.SubexpNames() {
			if groupName == name {
				found = append(found, Part{Source: p.Source, Text: text, Capture: true, Pattern: i, Group: group})
			}
		}
	}
	switch source, isVariable := templateVariables[name]; {
	case len(found) > 1:
		return Part{}, fmt.Errorf("%s is ambiguous: the rule has several groups with this name", text)
	case len(found) == 1:
		return found[0], nil
	case isVariable:
		return Part{Source: source, Text: text}, nil
	case braced:
		return Part{}, fmt.Errorf("%s: neither path_regex nor a condition without not: true has a group (?P<%s>...)", text, name)
	}
	return Part{}, fmt.Errorf("unknown variable %s: use $0 to $9, ${name}, $scheme, $host or $query, or $$ for a literal dollar sign", text)
}

// ParsePath is like ParseTemplate for a path, which cannot contain $query.
func (patterns Patterns) ParsePath(s string) (Template, error) {
	t, err := patterns.ParseTemplate(s)
	if slices.ContainsFunc(t, Part.isWholeQuery) {
		return nil, errQueryInPath
	}
	return t, err
}

var errQueryInPath = errors.New("$query is allowed only in rewrite_query, and after the ? of a redirect target")

func (p Part) isWholeQuery() bool { return p.Source == FromQuery && !p.Capture }

// isChosenByLink reports whether the author of a link to this server can choose the part's value.
func (p Part) isChosenByLink() bool { return p.Source > FromHost }

// Sample returns the template with an example value in place of each reference.
func (t Template) Sample() string {
	var b strings.Builder
	for _, p := range t {
		switch p.Source {
		case Literal:
			b.WriteString(p.Text)
		case FromScheme:
			b.WriteString("https")
		case FromHost:
			b.WriteString("host.example")
		default:
			b.WriteString("x")
		}
	}
	return b.String()
}

// SamplePath is like Sample for a path. A leading capture gets a slash, as it does in a request.
func (t Template) SamplePath() string {
	if len(t) > 0 && t[0].Capture {
		return "/" + t.Sample()
	}
	return t.Sample()
}

// A Redirect is a parsed redirect target. Its components are expanded separately, so that no
// capture can move the boundary between them.
type Redirect struct {
	Origin Template // the scheme and the authority; empty if the target is a path
	Path   Template
	Suffix Template // the query and the fragment, with their delimiters
}

// ParseRedirect parses the `to` of a rule that has path_regex or conditions. It rejects a target
// that would be an open redirect.
func (patterns Patterns) ParseRedirect(s string) (r Redirect, err error) {
	if at := strings.IndexAny(s, "?#"); at >= 0 {
		if r.Suffix, err = patterns.ParseTemplate(s[at:]); err != nil {
			return r, err
		}
		s = s[:at]
	}
	pathStart := 0
	if scheme, rest, found := strings.Cut(s, "://"); found && !strings.Contains(scheme, "/") {
		authority, _, _ := strings.Cut(rest, "/")
		pathStart = len(scheme) + len("://") + len(authority)
		if !slices.Contains([]string{"http", "https", "$scheme", "${scheme}"}, strings.ToLower(scheme)) {
			return r, errors.New("must start with http://, https://, $scheme:// or /")
		}
	} else if strings.HasPrefix(s, "//") {
		return r, errors.New("must not start with //; use $scheme:// to keep the client's scheme")
	}
	if r.Origin, err = patterns.ParsePath(s[:pathStart]); err != nil {
		return r, err
	}
	if r.Path, err = patterns.ParsePath(s[pathStart:]); err != nil {
		return r, err
	}
	return r, r.confineCaptures()
}

// confineCaptures makes sure that a link cannot choose the domain of the target. A capture that
// follows a complete host name, as in https://example.org$1, becomes the start of the path. Any
// other capture in the authority must be followed by a domain, as in https://$1.example.org.
func (r *Redirect) confineCaptures() error {
	for i, p := range r.Origin {
		_, host, _ := strings.Cut(r.Origin[:i].Sample(), "://")
		if p.isChosenByLink() && strings.ContainsAny(host, ".:") && strings.TrimRight(host, ".:-") == host {
			r.Origin, r.Path = r.Origin[:i], slices.Concat(r.Origin[i:], r.Path)
			break
		}
	}
	for i, p := range r.Origin {
		domain, _, _ := strings.Cut(r.Origin[i+1:].Sample(), ":")
		if p.isChosenByLink() && strings.Count(strings.TrimSuffix(domain, "."), ".") < 2 {
			return fmt.Errorf("%[1]s would let a link redirect to any site: put a / before it, or a domain after it, as in %[1]s.example.org", p.Text)
		}
	}
	return nil
}

// Sample returns the target with an example value in place of each reference.
func (r *Redirect) Sample() string {
	return r.Origin.Sample() + r.Path.SamplePath() + r.Suffix.Sample()
}
