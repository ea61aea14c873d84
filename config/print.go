package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// KeysSet counts the keys that were given, in the file, the environment or by --set.
// A list is one key.
func (c *Config) KeysSet() int {
	n := 0
	count(reflect.ValueOf(c).Elem(), "", func(path string) {
		if c.Given(path) {
			n++
		}
	})
	return n
}

// count visits every key below a section once, lists of sections as one.
func count(v reflect.Value, path string, visit func(path string)) {
	for _, f := range fieldsOf(v.Type()) {
		if at := join(path, f.name); isSection(f.typ) {
			count(v.FieldByIndex(f.index), at, visit)
		} else {
			visit(at)
		}
	}
}

// Given says whether a key, or one below it, was written anywhere. If not, all of it has its
// default. Paths are as in errors: shared.affinity.mode.
func (c *Config) Given(path string) bool { return c.places.under(path) }

// Difference is one key with different values in two configurations.
type Difference struct {
	Key  string // shared.voters
	A, B string // as they are written in the file
}

// Differences compares two sets of shared keys, in the order of the file.
func Differences(a, b Shared) []Difference {
	var all []Difference
	compare(reflect.ValueOf(a), reflect.ValueOf(b), "shared", func(key string, a, b reflect.Value) {
		if reflect.DeepEqual(a.Interface(), b.Interface()) {
			return // replicas ask once a second, and a text of thousands of rules takes long
		}
		if left, right := flow(a), flow(b); left != right {
			all = append(all, Difference{key, left, right})
		}
	})
	return all
}

// Over returns held with those shared keys replaced that c has.
func (c *Config) Over(held Shared) Shared {
	compare(reflect.ValueOf(c.Shared), reflect.ValueOf(&held).Elem(), "shared", func(key string, given, held reflect.Value) {
		if c.Given(key) {
			held.Set(given)
		}
	})
	return held
}

func compare(a, b reflect.Value, path string, visit func(key string, a, b reflect.Value)) {
	for _, f := range fieldsOf(a.Type()) {
		x, y, at := a.FieldByIndex(f.index), b.FieldByIndex(f.index), join(path, f.name)
		if isSection(f.typ) {
			compare(x, y, at, visit)
		} else {
			visit(at, x, y)
		}
	}
}

// SharedText is section shared with only the keys that were given, for replicas on other machines.
func (c *Config) SharedText() []byte {
	return []byte("shared: " + c.given(reflect.ValueOf(c.Shared), "shared") + "\n")
}

// given gives a section in one line of YAML, with the keys that were given.
func (c *Config) given(v reflect.Value, path string) string {
	var keys []string
	for _, f := range fieldsOf(v.Type()) {
		fv, at := v.FieldByIndex(f.index), join(path, f.name)
		switch {
		case !c.Given(at):
		case isSection(f.typ):
			keys = append(keys, f.name+": "+c.given(fv, at))
		default:
			keys = append(keys, f.name+": "+flow(fv))
		}
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

const commentColumn = 48 // where the source of a value stands, if the value leaves room

// Effective writes the whole configuration as YAML, each line that has a value
// with its source. Read again it gives the same configuration.
func (c *Config) Effective(w io.Writer) error {
	p := printer{places: c.places}
	p.section(reflect.ValueOf(c).Elem(), "", "")
	_, err := io.WriteString(w, p.out.String())
	return err
}

// EffectiveJSON is Effective as one JSON object. Its member "config" has the structure of a configuration file, and
// "sources" maps each key to the origin of its value.
func (c *Config) EffectiveJSON(w io.Writer) error {
	p := printer{places: c.places, sources: map[string]string{}}
	p.section(reflect.ValueOf(c).Elem(), "", "")
	var values map[string]any
	if err := yaml.Unmarshal([]byte(p.out.String()), &values); err != nil {
		return err
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(map[string]any{"config": values, "sources": p.sources})
}

// printer writes block YAML.
type printer struct {
	out    strings.Builder
	places *places
	brief  bool // leaves out what was not written

	sources map[string]string // if not nil, receives the origin of each value by key
}

func (p *printer) section(v reflect.Value, path, indent string) {
	for _, f := range fieldsOf(v.Type()) {
		fv, at := v.FieldByIndex(f.index), join(path, f.name)
		if f.tag.Get("into") != "" || p.brief && !p.places.under(at) {
			continue
		}
		switch {
		case isSection(f.typ):
			p.out.WriteString(indent + f.name + ":\n")
			p.section(fv, at, indent+"  ")
		case isOptional(f.typ):
			if !fv.IsNil() {
				p.out.WriteString(indent + f.name + ":\n")
				p.section(fv.Elem(), at, indent+"  ")
			}
		case isObjects(f.typ) && fv.Len() > 0:
			p.out.WriteString(indent + f.name + ":\n")
			for i := range fv.Len() {
				p.item(fv.Index(i), indexed(at, i), indent+"  ", f.tag.Get("brief") != "")
			}
		default:
			p.line(indent+f.name+": "+flow(fv), at, f.tag.Get("short") != "")
		}
	}
}

// item writes a section of a list, its first key behind the dash.
func (p *printer) item(v reflect.Value, path, indent string, brief bool) {
	inner := printer{places: p.places, brief: p.brief || brief, sources: p.sources}
	inner.section(v, path, indent+"  ")
	p.out.WriteString(indent + "- " + strings.TrimLeft(inner.out.String(), " "))
}

// line ends a line with the source of the value at path: all of them, if items of a
// list came from different places. A short value may be written in its item's place.
func (p *printer) line(text, path string, short bool) {
	at := origin{place: "default"}
	if own := p.places.get(path); own != nil {
		at = *own
	} else if short {
		at = p.places.find(path)
	}
	sources := []origin{at}
	p.places.node(path).each(func(item origin) {
		if item.order >= orderEnv {
			sources = append(sources, item)
		}
	})
	slices.SortFunc(sources, func(a, b origin) int { return cmp.Compare(a.order, b.order) })
	var origins []string
	for _, at := range sources {
		origins = append(origins, at.place)
	}
	comment := strings.Join(slices.Compact(origins), ", ")
	if p.sources != nil {
		p.sources[path] = comment
	}
	if inside(path, "shared") {
		comment += ", cluster-wide"
	}
	fmt.Fprintf(&p.out, "%-*s  # %s\n", commentColumn, text, comment)
}

// flow gives a value in one line of YAML.
func flow(v reflect.Value) string {
	if isAuto(v.Type()) {
		if !v.FieldByName("Given").Bool() {
			return "auto"
		}
		return flow(v.FieldByName("Value"))
	}
	switch {
	case isList(v.Type()):
		items := make([]string, v.Len())
		for i := range items {
			items[i] = flow(v.Index(i))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case v.Kind() == reflect.Map:
		items := entries(v)
		for i, k := range items {
			items[i] = entryName(k) + ": " + quote(v.MapIndex(reflect.ValueOf(k)).String())
		}
		return "{" + strings.Join(items, ", ") + "}"
	case isSection(v.Type()):
		keys := []string{}
		for _, f := range fieldsOf(v.Type()) {
			if fv := v.FieldByIndex(f.index); !isDefault(fv, f.tag) {
				keys = append(keys, f.name+": "+flow(fv))
			}
		}
		return "{" + strings.Join(keys, ", ") + "}"
	case isOptional(v.Type()):
		return flow(v.Elem())
	}
	if v.Kind() == reflect.String {
		return quote(v.String())
	}
	return formatText(v)
}

// plain texts need no quotes in YAML, unless they read as something else.
var plain = regexp.MustCompile(`^([A-Za-z0-9/]|\.[A-Za-z0-9/])([A-Za-z0-9/._:@%+-]*[A-Za-z0-9/._@%+-])?$`)

// entryName writes the name of a map's entry. It is a text, whatever YAML takes it for.
func entryName(s string) string {
	if plain.MatchString(s) {
		return s
	}
	return strconv.Quote(s)
}

// quote makes s a YAML scalar that is read as a string.
func quote(s string) string {
	scalar := yaml.Node{Kind: yaml.ScalarNode, Value: s}
	if plain.MatchString(s) && scalar.ShortTag() == "!!str" {
		return s
	}
	return strconv.Quote(s)
}
