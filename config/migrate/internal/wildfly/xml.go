package wildfly

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
	"golang.org/x/text/encoding/htmlindex"
)

// element is an element of WildFly's configuration. Attributes keep their order.
type element struct {
	position
	space    string // namespace
	name     string
	attrs    []attr
	children []*element
	values   *properties
}

type attr struct {
	position
	name, value string
}

// position is a location in an input file.
type position struct {
	file string
	line int
}

// get returns the value of an attribute with its expressions resolved.
func (e *element) get(name string) string { return e.values.resolve(e.attr(name).value) }

// attr returns the named attribute as written, or the zero attr.
func (e *element) attr(name string) attr {
	return first(e.attrs, func(a attr) bool { return a.name == name })
}

// set replaces an attribute, or adds it.
func (e *element) set(a attr) {
	if i := slices.IndexFunc(e.attrs, func(old attr) bool { return old.name == a.name }); i >= 0 {
		e.attrs[i] = a
		return
	}
	e.attrs = append(e.attrs, a)
}

// parseXML parses a file into a tree. It never reads other files, because encoding/xml does not
// resolve external entities.
func parseXML(file string, text []byte, values *properties) (*element, error) {
	d := xml.NewDecoder(bytes.NewReader(text))
	d.CharsetReader = func(label string, in io.Reader) (io.Reader, error) {
		if strings.HasPrefix(strings.ToLower(label), "utf-16") {
			return in, nil // source.Clean has already decoded it
		}
		encoding, err := htmlindex.Get(label)
		if err != nil {
			return nil, err
		}
		return encoding.NewDecoder().Reader(in), nil
	}
	root := &element{}
	open := []*element{root}
	for {
		line, _ := d.InputPos()
		token, err := d.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			line, _ = d.InputPos()
			return nil, &source.Error{File: file, Line: line, Err: err}
		}
		switch t := token.(type) {
		case xml.StartElement:
			if len(open) > source.MaxDepth*4 {
				return nil, &source.Error{File: file, Line: line, Err: errors.New("XML elements are nested too deeply")}
			}
			at := position{file, line}
			e := &element{position: at, space: t.Name.Space, name: t.Name.Local, values: values}
			for _, a := range t.Attr {
				if a.Name.Space != "xmlns" && a.Name.Local != "xmlns" {
					e.attrs = append(e.attrs, attr{at, a.Name.Local, a.Value})
				}
			}
			top := open[len(open)-1]
			top.children = append(top.children, e)
			open = append(open, e)
		case xml.EndElement:
			open = open[:len(open)-1]
		}
	}
	if len(root.children) != 1 {
		return nil, &source.Error{File: file, Err: errors.New("must contain exactly one root element")}
	}
	return root.children[0], nil
}

// find returns all descendants of e with the given name.
func (e *element) find(name string) []*element {
	var all []*element
	for _, c := range e.children {
		if c.name == name {
			all = append(all, c)
		}
		all = append(all, c.find(name)...)
	}
	return all
}

// child returns the first child with the given name, or nil.
func (e *element) child(name string) *element {
	return first(e.children, func(c *element) bool { return c.name == name })
}

// named returns the first descendant of the given kind whose name attribute has the value, or nil.
func (e *element) named(kind, value string) *element {
	return first(e.find(kind), func(c *element) bool { return c.get("name") == value })
}

// first returns the first element that passes the test, or the zero value.
func first[T any](list []T, test func(T) bool) (found T) {
	if i := slices.IndexFunc(list, test); i >= 0 {
		found = list[i]
	}
	return found
}

// isSubsystem reports whether e is the given subsystem, such as "undertow".
func (e *element) isSubsystem(kind string) bool {
	return e.name == "subsystem" && strings.Contains(e.space, ":"+kind+":")
}

// properties holds the system properties and environment variables for expressions such as
// ${jboss.bind.address:127.0.0.1}.
type properties struct {
	given   map[string]string
	assumed map[string]string // the default values that were used, by property name
}

// resolve substitutes each ${property:default} in s. An expression without a value is left
// unchanged.
func (p *properties) resolve(s string) string {
	before, rest, ok := strings.Cut(s, "${")
	if !ok || len(s) > source.MaxLine {
		return s
	}
	depth := 1
	for i := 0; i < len(rest); i++ {
		switch rest[i] {
		case '{':
			depth++
		case '}':
			depth--
		}
		if depth == 0 {
			return before + p.evaluate(rest[:i]) + p.resolve(rest[i+1:])
		}
	}
	return s
}

// evaluate returns the value of an expression of the form NAME,NAME:DEFAULT.
func (p *properties) evaluate(expression string) string {
	names, fallback, given := strings.Cut(expression, ":")
	for name := range strings.SplitSeq(names, ",") {
		name = strings.TrimSpace(name)
		if value, ok := p.given[name]; ok {
			return value
		}
		if value, ok := p.given[strings.TrimPrefix(name, "env.")]; ok {
			return value
		}
	}
	if !given || names == "VAULT" || names == "ENC" { // only WildFly can decrypt VAULT and ENC expressions
		return "${" + expression + "}"
	}
	value := p.resolve(fallback)
	p.assumed[names] = value
	return value
}

// defaultedProperty returns the name of the first property that s refers to, if that property fell
// back to its default value. Otherwise it returns "".
func (p *properties) defaultedProperty(s string) string {
	_, expression, _ := strings.Cut(s, "${")
	name, _, _ := strings.Cut(expression, ":")
	if _, ok := p.assumed[name]; ok {
		return name
	}
	return ""
}

// unresolvedNames returns the properties in s that have neither a value nor a default.
func (p *properties) unresolvedNames(s string) []string {
	_, names := new(source.Variables).Substitute(p.resolve(s))
	return names
}
