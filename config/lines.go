package config

import (
	"reflect"
	"strings"
	"sync"
)

// A Line is a line of a configuration in block-style YAML.
type Line struct {
	Text string
	Key  string // the key or list item that it belongs to, such as shared.rules[3]
}

// Lines formats the section with one value per line, so that it can be compared. It omits default values.
func (s Shared) Lines() []Line {
	w := lineWriter{lines: []Line{{"shared:", "shared"}}}
	w.writeSection(reflect.ValueOf(s), "shared", "  ", false)
	return w.lines
}

type lineWriter struct{ lines []Line }

func (w *lineWriter) add(key, text string) { w.lines = append(w.lines, Line{text, key}) }

var sectionDefaults sync.Map // reflect.Type → reflect.Value

// writeSection writes the keys of a section. Within a list item, all of its lines belong to path.
func (w *lineWriter) writeSection(v reflect.Value, path, indent string, inItem bool) {
	defaults, ok := sectionDefaults.Load(v.Type())
	if !ok {
		defaults, _ = sectionDefaults.LoadOrStore(v.Type(), newSection(v.Type()))
	}
	for _, f := range fieldsOf(v.Type()) {
		fv := v.FieldByIndex(f.index)
		def := defaults.(reflect.Value).FieldByIndex(f.index)
		at := path
		if (fv.IsZero() && def.IsZero()) || reflect.DeepEqual(fv.Interface(), def.Interface()) {
			continue
		}
		if !inItem {
			at = joinPath(path, f.name)
		}
		w.writeValue(fv, at, indent, f.name+":", inItem)
	}
}

// maxFlowList is the length up to which a list of scalars stays on one line.
const maxFlowList = 80

func (w *lineWriter) writeValue(v reflect.Value, path, indent, name string, inItem bool) {
	head, inner := len(w.lines), indent+"  "
	w.add(path, indent+name)
	switch t := v.Type(); {
	case isSection(t):
		w.writeSection(v, path, inner, inItem)
	case isOptional(t):
		w.writeSection(v.Elem(), path, inner, inItem)
	case v.Kind() == reflect.Map:
		for _, k := range sortedKeys(v) {
			w.add(path, inner+entryName(k)+": "+quote(v.MapIndex(reflect.ValueOf(k)).String()))
		}
	case isObjects(t):
		for i := range v.Len() {
			first, at := len(w.lines), path
			if !inItem {
				at = indexPath(path, i)
			}
			if w.writeSection(v.Index(i), at, inner+"  ", true); len(w.lines) == first {
				w.add(at, "{}")
			}
			w.lines[first].Text = inner + "- " + strings.TrimLeft(w.lines[first].Text, " ")
		}
	case isList(t) && len(formatFlow(v)) > maxFlowList:
		for i := range v.Len() {
			w.add(path, inner+"- "+formatFlow(v.Index(i)))
		}
	}
	if len(w.lines) == head+1 {
		w.lines[head].Text += " " + formatFlow(v)
	}
}
