package config

import (
	"reflect"
	"slices"
	"strings"
)

// A Key describes one key of the `shared` section for display.
type Key struct {
	Name    string   // for example, shared.no_context_status
	Value   string   // current value, unquoted; a list has one item per line
	Default string   // "" if the default is empty
	Takes   string   // description of the accepted values
	Words   []string // the allowed values if they are an enumeration, or else nil
	Doc     string
	List    bool // the value is a list
}

// Keys lists the keys of the section in declaration order.
func (s Shared) Keys() []Key { return describeKeys(reflect.ValueOf(s), "shared") }

// Keys lists the keys of all sections in declaration order.
func (c *Config) Keys() []Key { return describeKeys(reflect.ValueOf(c).Elem(), "") }

func describeKeys(section reflect.Value, path string) (all []Key) {
	for _, f := range fieldsOf(section.Type()) {
		v, at := section.FieldByIndex(f.index), joinPath(path, f.name)
		if isSection(f.typ) {
			all = append(all, describeKeys(v, at)...)
			continue
		}
		fresh := reflect.New(f.typ).Elem()
		setDefault(fresh, f.tag)
		k := Key{Name: at, Value: textOf(v), Default: textOf(fresh), Takes: strings.ReplaceAll(describeType(f, at), "`", ""),
			Words: enumValues(f.typ, f.tag), Doc: f.tag.Get("doc")}
		if f.typ.Kind() == reflect.Slice {
			k.List = true
			k.Value = itemLines(v)
			k.Default = itemLines(fresh)
			k.Takes = "list"
		}
		all = append(all, k)
	}
	return all
}

// itemLines formats a list as YAML, one item per line.
func itemLines(list reflect.Value) string {
	var b strings.Builder
	for i := range list.Len() {
		b.WriteString("- " + formatFlow(list.Index(i)) + "\n")
	}
	return b.String()
}

// enumValues lists the allowed values of an enumerated key, or returns nil for any other key.
func enumValues(t reflect.Type, tag reflect.StructTag) (words []string) {
	auto := isAuto(t)
	if auto {
		t = reflect.New(t).Elem().FieldByName("Value").Type()
	}
	switch {
	case isList(t):
		return nil
	case tag.Get("oneof") != "":
		words = strings.Split(tag.Get("oneof"), "|")
	case t.Kind() == reflect.Bool:
		words = []string{"true", "false"}
	default:
		return nil
	}
	if auto {
		words = slices.Insert(words, 0, "auto")
	}
	return words
}
