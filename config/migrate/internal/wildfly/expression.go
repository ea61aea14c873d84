package wildfly

import (
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/ipset"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file reads a subset of Undertow's expression language, which has statements such as
//
//	path-prefix('/admin') -> ip-access-control(default-allow=false, acl={'10.0.0.0/8 allow'})

// splitExpression splits s at each separator outside quotes and brackets, and omits empty parts.
func splitExpression(s, separator string) (parts []string) {
	s = strings.NewReplacer("\n", " ", "\r", " ", "\t", " ").Replace(s)
	var depth, from int
	var quote byte
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case quote != 0 && c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"':
			quote = c
		case c == '(' || c == '[' || c == '{':
			depth++
		case c == ')' || c == ']' || c == '}':
			depth--
		case depth == 0 && strings.HasPrefix(s[i:], separator):
			parts, from = append(parts, strings.TrimSpace(s[from:i])), i+len(separator)
		}
	}
	parts = append(parts, strings.TrimSpace(s[from:]))
	return slices.DeleteFunc(parts, func(p string) bool { return p == "" })
}

// wordsOf splits an expression into keywords, calls and bracketed groups.
func wordsOf(s string) (words []string) {
	for _, word := range splitExpression(s, " ") {
		last := len(words) - 1
		if last >= 0 && strings.ContainsAny(word[:1], "([") && !slices.Contains([]string{"and", "or", "not", "else"}, words[last]) {
			words[last] += word
			continue
		}
		words = append(words, word)
	}
	return words
}

// call is a predicate or a handler.
type call struct {
	name      string
	arguments map[string][]string // the key of unnamed arguments is ""
}

var (
	callSyntax    = regexp.MustCompile(`^([\w-]+)(?:[\[(](.*)[\])])?$`)
	namedArgument = regexp.MustCompile(`^([\w-]+)\s*=\s*(.*)$`)
)

// parseCall returns the zero call unless the text is exactly one call.
func parseCall(text string) call {
	words := wordsOf(text)
	if len(words) != 1 {
		return call{}
	}
	m := callSyntax.FindStringSubmatch(words[0])
	if m == nil {
		return call{}
	}
	c := call{name: m[1], arguments: map[string][]string{}}
	for _, values := range splitExpression(m[2], ",") {
		name := ""
		if named := namedArgument.FindStringSubmatch(values); named != nil {
			name, values = named[1], named[2]
		}
		if strings.HasPrefix(values, "{") {
			values = strings.TrimSuffix(values[1:], "}")
		}
		for _, value := range splitExpression(values, ",") {
			c.arguments[name] = append(c.arguments[name], strings.Trim(value, `'"`))
		}
	}
	return c
}

// mainArgument returns the values of the one parameter whose name can be omitted.
func (c call) mainArgument(name string) []string {
	return slices.Concat(c.arguments[""], c.arguments[name])
}

// hasOnly reports whether all named arguments are among the given ones.
func (c call) hasOnly(names ...string) bool {
	for name := range c.arguments {
		if name != "" && !slices.Contains(names, name) {
			return false
		}
	}
	return true
}

// scope describes the requests that a predicate matches.
type scope struct {
	prefixes []string // no request outside these paths matches
	isExact  bool     // every request for these paths matches
}

var (
	allRequests  = scope{prefixes: []string{"/"}, isExact: true}
	unknownScope = scope{prefixes: []string{"/"}}
)

func (s scope) intersect(o scope) scope {
	both := scope{isExact: s.isExact && o.isExact}
	for _, p := range slices.Concat(s.prefixes, o.prefixes) {
		if isWithinAny(p, s.prefixes) && isWithinAny(p, o.prefixes) && !slices.Contains(both.prefixes, p) {
			both.prefixes = append(both.prefixes, p)
		}
	}
	return both
}

func isWithinAny(path string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return ruletext.Within(path, prefix) })
}

// isPredicate reports whether the text consists of terms that are joined by "and" and "or".
func isPredicate(text string) bool {
	words := slices.DeleteFunc(wordsOf(text), func(word string) bool { return word == "not" })
	for i, word := range words {
		isOperator := word == "and" || word == "or"
		if isOperator != (i%2 == 1) {
			return false
		}
	}
	return len(words)%2 == 1
}

// scopeOf returns the scope of a predicate. An empty predicate matches all requests.
func scopeOf(predicate string) scope {
	switch {
	case strings.TrimSpace(predicate) == "":
		return allRequests
	case !isPredicate(predicate), strings.Contains(predicate, "${"):
		return unknownScope
	}
	union := scope{isExact: true}
	for _, alternative := range splitExpression(predicate, " or ") {
		s := allRequests
		for _, term := range splitExpression(alternative, " and ") {
			s = s.intersect(parseCall(term).scope())
		}
		union = scope{append(union.prefixes, s.prefixes...), union.isExact && s.isExact}
	}
	return union
}

// plainPath matches the paths that have the same meaning in Undertow and in a rule.
var plainPath = regexp.MustCompile(`^(/\.?[\pL\pN_~@+:-][\pL\pN_~@+:. -]*)*/?$`)

func (c call) scope() scope {
	paths := c.mainArgument("path")
	testsPath := c.name == "path-prefix" || c.name == "path"
	if !testsPath || !c.hasOnly("path") || len(paths) == 0 {
		return unknownScope
	}
	s := scope{isExact: c.name == "path-prefix"}
	for _, p := range paths {
		p = "/" + strings.TrimPrefix(strings.TrimRight(p, "/"), "/")
		if !plainPath.MatchString(p) {
			return unknownScope
		}
		s.prefixes = append(s.prefixes, p)
	}
	return s
}

// parseStatement reads PREDICATE -> HANDLER, or a handler alone. Any other form, such as one with
// "else", can affect all requests.
func parseStatement(text string) (where scope, handler call) {
	switch parts := splitExpression(text, "->"); {
	case len(parts) == 1:
		return allRequests, parseCall(parts[0])
	case len(parts) == 2 && isPredicate(parts[0]) && len(wordsOf(parts[1])) == 1:
		return scopeOf(parts[0]), parseCall(parts[1])
	}
	return unknownScope, call{}
}

// aclEntry matches an address, a network or an IPv4 address that ends in wildcards, and the verdict.
// It excludes the prefix length 0, with which Undertow does not match all addresses.
var aclEntry = regexp.MustCompile(`^((?:\d+(?:\.\d+){3}|[[:xdigit:]]*:[[:xdigit:]:]+)(?:/[1-9]\d*)?|\d+(?:\.\d+)*(?:\.\*)+) +(allow|deny)$`)

// allowedNetworks returns the networks that an ip-access-control handler allows. It returns false for
// other handlers, and for arguments that it cannot convert.
func (c call) allowedNetworks() (allowed ipset.Set, ok bool) {
	entries := c.mainArgument("acl")
	if c.name != "ip-access-control" || !c.hasOnly("acl", "default-allow", "failure-status") || len(entries) == 0 {
		return nil, false
	}
	switch strings.ToLower(strings.Join(c.arguments["default-allow"], ",")) {
	case "true":
		allowed = ipset.AllAddresses
	case "false", "":
	default:
		return nil, false
	}
	for _, entry := range slices.Backward(entries) { // the first matching entry takes precedence
		m := aclEntry.FindStringSubmatch(entry)
		if m == nil {
			return nil, false
		}
		network, known := ipset.Parse(strings.ReplaceAll(m[1], ".*", ""))
		switch {
		case !known:
			return nil, false
		case m[2] == "allow":
			allowed = allowed.Union(network)
		default:
			allowed = allowed.Subtract(network)
		}
	}
	return allowed, true
}
