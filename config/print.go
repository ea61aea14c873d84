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

// KeysSet returns the number of keys that were set in the file, the environment or by --set. A list
// counts as one key.
func (c *Config) KeysSet() int {
	n := 0
	visitKeys(reflect.ValueOf(c).Elem(), "", func(path string) {
		if c.Given(path) {
			n++
		}
	})
	return n
}

// visitKeys visits every key below a section. It does not descend into lists.
func visitKeys(v reflect.Value, path string, visit func(path string)) {
	for _, f := range fieldsOf(v.Type()) {
		if at := joinPath(path, f.name); isSection(f.typ) {
			visitKeys(v.FieldByIndex(f.index), at, visit)
		} else {
			visit(at)
		}
	}
}

// Given reports whether a key, or any key below it, was set in any source. path has the form used
// in errors, such as shared.affinity.mode.
func (c *Config) Given(path string) bool { return c.positions.contains(path) }

// Difference is one key with different values in two configurations.
type Difference struct {
	Key  string // for example, shared.voters
	A, B string // the values in YAML syntax
}

// Differences compares two `shared` sections, in declaration order.
func Differences(a, b Shared) []Difference {
	var all []Difference
	visitKeyPairs(reflect.ValueOf(a), reflect.ValueOf(b), "shared", func(key string, a, b reflect.Value) {
		if reflect.DeepEqual(a.Interface(), b.Interface()) {
			return // fast path: replicas compare every second, and formatting thousands of rules is slow
		}
		if left, right := formatFlow(a), formatFlow(b); left != right {
			all = append(all, Difference{key, left, right})
		}
	})
	return all
}

// Over returns a copy of the held argument, in which every shared key that is set in c has its
// value from c.
func (c *Config) Over(held Shared) Shared {
	visitKeyPairs(reflect.ValueOf(c.Shared), reflect.ValueOf(&held).Elem(), "shared", func(key string, given, held reflect.Value) {
		if c.Given(key) {
			held.Set(given)
		}
	})
	return held
}

func visitKeyPairs(a, b reflect.Value, path string, visit func(key string, a, b reflect.Value)) {
	for _, f := range fieldsOf(a.Type()) {
		x, y := a.FieldByIndex(f.index), b.FieldByIndex(f.index)
		at := joinPath(path, f.name)
		if isSection(f.typ) {
			visitKeyPairs(x, y, at, visit)
		} else {
			visit(at, x, y)
		}
	}
}

// SharedText returns the `shared` section as YAML with only the keys that were set, for sending to
// a replica.
func (c *Config) SharedText() []byte {
	return []byte("shared: " + formatKeys(reflect.ValueOf(c.Shared), "shared", c.Given) + "\n")
}

// Text is like Config.SharedText, but has every key. Applying it therefore replaces all shared settings.
func (s Shared) Text() []byte {
	return []byte("shared: " + formatKeys(reflect.ValueOf(s), "shared", func(string) bool { return true }) + "\n")
}

// formatKeys formats the selected keys of a section as one line of YAML.
func formatKeys(v reflect.Value, path string, selected func(string) bool) string {
	var keys []string
	for _, f := range fieldsOf(v.Type()) {
		fv, at := v.FieldByIndex(f.index), joinPath(path, f.name)
		switch {
		case !selected(at):
		case isSection(f.typ):
			keys = append(keys, f.name+": "+formatKeys(fv, at, selected))
		default:
			keys = append(keys, f.name+": "+formatFlow(fv))
		}
	}
	return "{" + strings.Join(keys, ", ") + "}"
}

const commentColumn = 48 // column of the comment that shows a value's source

// Effective writes the complete configuration as YAML, with each value's source in a comment.
// Loading the output yields the same configuration.
func (c *Config) Effective(w io.Writer) error {
	p := printer{positions: c.positions}
	p.writeSection(reflect.ValueOf(c).Elem(), "", "")
	_, err := io.WriteString(w, p.out.String())
	return err
}

// EffectiveJSON is Effective as one JSON object. Its member "config" has the structure of a configuration file, and
// "sources" maps each key to the origin of its value.
func (c *Config) EffectiveJSON(w io.Writer) error {
	p := printer{positions: c.positions, sources: map[string]string{}}
	p.writeSection(reflect.ValueOf(c).Elem(), "", "")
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
	out       strings.Builder
	positions *positionTree
	brief     bool // omit keys that were not set

	sources map[string]string // if not nil, the printer records here where each key's value was set
}

func (p *printer) writeSection(v reflect.Value, path, indent string) {
	for _, f := range fieldsOf(v.Type()) {
		fv, at := v.FieldByIndex(f.index), joinPath(path, f.name)
		if f.tag.Get("into") != "" || (p.brief && !p.positions.contains(at)) {
			continue
		}
		switch {
		case isSection(f.typ):
			p.out.WriteString(indent + f.name + ":\n")
			p.writeSection(fv, at, indent+"  ")
		case isOptional(f.typ):
			if !fv.IsNil() {
				p.writeOptional(fv, f.name, at, indent)
			}
		case isObjects(f.typ) && fv.Len() > 0:
			p.out.WriteString(indent + f.name + ":\n")
			for i := range fv.Len() {
				p.writeItem(fv.Index(i), indexPath(at, i), indent+"  ", f.tag.Get("brief") != "")
			}
		default:
			p.writeLine(indent+f.name+": "+formatFlow(fv), at, f.tag.Get("short") != "")
		}
	}
}

// writeOptional writes an optional section that is present, in its short form if it has one.
func (p *printer) writeOptional(v reflect.Value, name, path, indent string) {
	if hasShortForm(v.Elem()) {
		p.writeLine(indent+name+": "+formatFlow(v), path, false)
		return
	}
	p.out.WriteString(indent + name + ":\n")
	p.writeSection(v.Elem(), path, indent+"  ")
}

// writeItem writes a section as a list item, with its first key after the dash.
func (p *printer) writeItem(v reflect.Value, path, indent string, brief bool) {
	inner := printer{positions: p.positions, brief: p.brief || brief, sources: p.sources}
	inner.writeSection(v, path, indent+"  ")
	p.out.WriteString(indent + "- " + strings.TrimLeft(inner.out.String(), " "))
}

// writeLine writes text, followed by a YAML comment that lists the sources of the value at path. If
// the short argument is true, the key is the short form of a list item (see shortField), so the
// item's source is used if the key has none.
func (p *printer) writeLine(text, path string, short bool) {
	at := position{place: "default"}
	if own := p.positions.get(path); own != nil {
		at = *own
	} else if short {
		at = p.positions.find(path)
	}
	sources := []position{at}
	p.positions.subtree(path).each(func(item position) {
		if item.order >= orderEnv {
			sources = append(sources, item)
		}
	})
	slices.SortFunc(sources, func(a, b position) int { return cmp.Compare(a.order, b.order) })
	var origins []string
	for _, at := range sources {
		origins = append(origins, at.place)
	}
	comment := strings.Join(slices.Compact(origins), ", ")
	if p.sources != nil {
		p.sources[path] = comment
	}
	if isAtOrBelow(path, "shared") {
		comment += ", cluster-wide"
	}
	fmt.Fprintf(&p.out, "%-*s  # %s\n", commentColumn, text, comment)
}

// formatFlow formats a value in YAML flow style, on one line.
func formatFlow(v reflect.Value) string {
	if isAuto(v.Type()) {
		if !v.FieldByName("Given").Bool() {
			return "auto"
		}
		return formatFlow(v.FieldByName("Value"))
	}
	switch {
	case isList(v.Type()):
		items := make([]string, v.Len())
		for i := range items {
			items[i] = formatFlow(v.Index(i))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case v.Kind() == reflect.Map:
		items := sortedKeys(v)
		for i, k := range items {
			items[i] = entryName(k) + ": " + quote(v.MapIndex(reflect.ValueOf(k)).String())
		}
		return "{" + strings.Join(items, ", ") + "}"
	case isSection(v.Type()):
		keys := []string{}
		for _, f := range fieldsOf(v.Type()) {
			if fv := v.FieldByIndex(f.index); (f.preset || !fv.IsZero()) && !isImplied(v, f) {
				keys = append(keys, f.name+": "+formatFlow(fv))
			}
		}
		return "{" + strings.Join(keys, ", ") + "}"
	case isOptional(v.Type()) && hasShortForm(v.Elem()):
		short, _ := shortField(v.Type().Elem())
		return formatFlow(v.Elem().FieldByIndex(short.index))
	case isOptional(v.Type()):
		return formatFlow(v.Elem())
	}
	if v.Kind() == reflect.String {
		return quote(v.String())
	}
	return formatText(v)
}

// isImplied reports whether a key of a section has the value that it gets if it is omitted.
func isImplied(section reflect.Value, f field) bool {
	if f.name == "status" && section.Type() == reflect.TypeFor[Rule]() && section.FieldByName("Action").String() == "respond" {
		return section.FieldByIndex(f.index).Int() == defaultRespondStatus
	}
	return isDefault(section.FieldByIndex(f.index), f.tag)
}

// plainScalar matches strings that need no quotes in YAML unless they resolve to another type.
var plainScalar = regexp.MustCompile(`^([A-Za-z0-9/]|\.[A-Za-z0-9/])([A-Za-z0-9/._:@%+-]*[A-Za-z0-9/._@%+-])?$`)

// entryName formats a map key. Keys are always read as strings, regardless of their YAML type.
func entryName(s string) string {
	if plainScalar.MatchString(s) {
		return s
	}
	return strconv.Quote(s)
}

// quote makes s a YAML scalar that is read as a string.
func quote(s string) string {
	scalar := yaml.Node{Kind: yaml.ScalarNode, Value: s}
	if plainScalar.MatchString(s) && scalar.ShortTag() == "!!str" {
		return s
	}
	return strconv.Quote(s)
}
