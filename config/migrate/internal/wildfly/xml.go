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

// position is where something was written.
type position struct {
	file string
	line int
}

// get is the value of an attribute, with its expressions replaced.
func (e *element) get(name string) string { return e.values.resolve(e.attr(name).value) }

// attr is an attribute as it was written.
func (e *element) attr(name string) attr {
	if i := slices.IndexFunc(e.attrs, func(a attr) bool { return a.name == name }); i >= 0 {
		return e.attrs[i]
	}
	return attr{}
}

// set replaces an attribute, or adds it.
func (e *element) set(a attr) {
	if i := slices.IndexFunc(e.attrs, func(old attr) bool { return old.name == a.name }); i >= 0 {
		e.attrs[i] = a
		return
	}
	e.attrs = append(e.attrs, a)
}

// parseXML reads a file into a tree. It reads no other file, because encoding/xml knows no
// external entities.
func parseXML(file string, text []byte, values *properties) (*element, error) {
	d := xml.NewDecoder(bytes.NewReader(text))
	d.CharsetReader = func(label string, in io.Reader) (io.Reader, error) {
		if strings.HasPrefix(strings.ToLower(label), "utf-16") {
			return in, nil // source.Clean has decoded it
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

// find returns all elements of a name below e.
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

// child returns the first child of a name, or nil.
func (e *element) child(name string) *element {
	if i := slices.IndexFunc(e.children, func(c *element) bool { return c.name == name }); i >= 0 {
		return e.children[i]
	}
	return nil
}

// subsystem says whether e is a subsystem of a kind, such as undertow.
func (e *element) subsystem(kind string) bool {
	return e.name == "subsystem" && strings.Contains(e.space, ":"+kind+":")
}

// properties are what expressions such as ${jboss.bind.address:127.0.0.1} stand for: system properties and
// variables of the environment.
type properties struct {
	given   map[string]string
	assumed map[string]string // defaults that were taken, by the name of the property
}

// resolve replaces ${property:default}. An expression without a value stays as it is.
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
			return before + p.value(rest[:i]) + p.resolve(rest[i+1:])
		}
	}
	return s
}

// value is that of NAME,NAME:DEFAULT.
func (p *properties) value(expression string) string {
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
	if !given || names == "VAULT" || names == "ENC" { // encrypted: only WildFly can read them
		return "${" + expression + "}"
	}
	value := p.resolve(fallback)
	p.assumed[names] = value
	return value
}

// defaulted returns the property whose default a text has, "" for none.
func (p *properties) defaulted(s string) string {
	_, expression, _ := strings.Cut(s, "${")
	name, _, _ := strings.Cut(expression, ":")
	if _, ok := p.assumed[name]; ok {
		return name
	}
	return ""
}

// unknown returns the properties in a text that have neither a value nor a default.
func (p *properties) unknown(s string) []string {
	_, names := new(source.Variables).Insert(p.resolve(s))
	return names
}
