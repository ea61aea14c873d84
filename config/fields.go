package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// field is one key of a section.
type field struct {
	name  string
	tag   reflect.StructTag
	index []int
	typ   reflect.Type

	// Thousands of rules have dozens of fields each, and reading a tag means scanning it.
	isShort bool
	preset  bool // the default is not the zero value
}

func newField(name string, from reflect.StructField) field {
	f := field{name: name, tag: from.Tag, index: from.Index, typ: from.Type, isShort: from.Tag.Get("short") != ""}
	v := reflect.New(f.typ).Elem()
	setDefault(v, f.tag)
	f.preset = !v.IsZero()
	return f
}

// fieldLists caches the results of fieldsOf by type.
var fieldLists sync.Map

// fieldsOf lists the keys of a section in declaration order, including those of embedded structs.
func fieldsOf(t reflect.Type) []field {
	if known, found := fieldLists.Load(t); found {
		return known.([]field)
	}
	var fields []field
	for _, f := range reflect.VisibleFields(t) {
		if name := f.Tag.Get("key"); name != "" {
			fields = append(fields, newField(name, f))
		}
	}
	fieldLists.Store(t, fields)
	return fields
}

// fieldNamed returns the key of a section that has the given name.
func fieldNamed(t reflect.Type, name string) (field, bool) {
	for _, f := range fieldsOf(t) {
		if f.name == name {
			return f, true
		}
	}
	return field{}, false
}

// isSection reports whether values of t have keys below them.
func isSection(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && !isAuto(t) && t != reflect.TypeFor[netip.Prefix]()
}

// isOptional reports whether t is a section that may be absent.
func isOptional(t reflect.Type) bool { return t.Kind() == reflect.Pointer }

// isList reports whether values of t are lists.
func isList(t reflect.Type) bool { return t.Kind() == reflect.Slice }

// isObjects reports whether values of t are lists of sections.
func isObjects(t reflect.Type) bool { return isList(t) && isSection(t.Elem()) }

// isAuto reports whether t is an Auto[T].
func isAuto(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.Implements(reflect.TypeFor[interface{ automatic() }]())
}

// shortField returns the key of section type t that has the "short" tag. Its value can be written
// in place of the whole section, such as a listener's address in place of the listener.
func shortField(t reflect.Type) (field, bool) {
	for _, f := range fieldsOf(t) {
		if f.isShort {
			return f, true
		}
	}
	return field{}, false
}

// hasShortForm reports whether the value of its short field can stand for the section v, because all
// other keys have their defaults.
func hasShortForm(v reflect.Value) bool {
	_, found := shortField(v.Type())
	return found && !slices.ContainsFunc(fieldsOf(v.Type()), func(f field) bool {
		return !f.isShort && !isDefault(v.FieldByIndex(f.index), f.tag)
	})
}

// setDefaults gives every key below the section v its default.
func setDefaults(v reflect.Value) {
	for _, f := range fieldsOf(v.Type()) {
		fv := v.FieldByIndex(f.index)
		fv.SetZero()
		if f.preset {
			setDefault(fv, f.tag)
		}
	}
}

// setDefault sets v to the default in its tag. An invalid default is a programming error, so it
// panics.
func setDefault(v reflect.Value, tag reflect.StructTag) {
	v.SetZero()
	if isSection(v.Type()) {
		setDefaults(v)
		return
	}
	text, found := tag.Lookup("default")
	if !found {
		return
	}
	if err := setText(v, text); err != nil {
		panic("config: default " + strconv.Quote(text) + ": " + err.Error())
	}
}

// isDefault reports whether v equals the default of its tag.
func isDefault(v reflect.Value, tag reflect.StructTag) bool {
	fresh := reflect.New(v.Type()).Elem()
	setDefault(fresh, tag)
	return reflect.DeepEqual(fresh.Interface(), v.Interface())
}

// newSection returns a section with its defaults.
func newSection(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	setDefaults(v)
	return v
}

// A leaf is a key whose value is a scalar, or a list or map of scalars.
type leaf struct {
	*field
	section string // the path of the enclosing section
	value   reflect.Value
}

func (l leaf) path() string { return joinPath(l.section, l.name) }

// walkLeaves visits every leaf below the section v, in declaration order.
func walkLeaves(v reflect.Value, path string, visit func(leaf)) {
	fields := fieldsOf(v.Type())
	for i := range fields {
		f := &fields[i]
		fv := v.FieldByIndex(f.index)
		switch {
		case isSection(f.typ):
			walkLeaves(fv, joinPath(path, f.name), visit)
		case isOptional(f.typ):
			if !fv.IsNil() {
				walkLeaves(fv.Elem(), joinPath(path, f.name), visit)
			}
		case isObjects(f.typ):
			for i := range fv.Len() {
				walkLeaves(fv.Index(i), indexPath(joinPath(path, f.name), i), visit)
			}
		default:
			visit(leaf{f, path, fv})
		}
	}
}

// eachScalar calls visit for each scalar in the leaf. A leaf set to auto has none.
func (l leaf) eachScalar(visit func(path string, v reflect.Value)) {
	v := l.value
	if isAuto(v.Type()) {
		if !v.FieldByName("Given").Bool() {
			return
		}
		v = v.FieldByName("Value")
	}
	switch v.Kind() {
	case reflect.Slice:
		path := l.path()
		for i := range v.Len() {
			visit(indexPath(path, i), v.Index(i))
		}
	case reflect.Map:
		for _, k := range sortedKeys(v) {
			visit(joinPath(l.path(), k), v.MapIndex(reflect.ValueOf(k)))
		}
	default:
		visit(l.path(), v)
	}
}

// sortedKeys returns the keys of a map in sorted order.
func sortedKeys(v reflect.Value) []string {
	keys := make([]string, 0, v.Len())
	for _, k := range v.MapKeys() {
		keys = append(keys, k.String())
	}
	slices.Sort(keys)
	return keys
}

// setEntry sets one entry of a map, allocating the map if it is nil.
func setEntry(v reflect.Value, key, text string) {
	if v.IsNil() {
		v.Set(reflect.MakeMap(v.Type()))
	}
	v.SetMapIndex(reflect.ValueOf(key), reflect.ValueOf(text))
}

func indexPath(path string, i int) string { return path + "[" + strconv.Itoa(i) + "]" }

// setText parses a value from --set, the environment or a default tag into v. List items are
// separated by commas, and an empty string is an empty list.
func setText(v reflect.Value, text string) error {
	if isAuto(v.Type()) {
		v.SetZero()
		if text == "auto" {
			return nil
		}
		v.FieldByName("Given").SetBool(true)
		err := setText(v.FieldByName("Value"), text)
		if err != nil && !isList(v.FieldByName("Value").Type()) {
			err = orAuto(err)
		}
		return err
	}
	switch {
	case v.Kind() == reflect.Map:
		return errMap
	case isList(v.Type()):
		v.SetZero()
		if text == "" {
			return nil
		}
		for item := range strings.SplitSeq(text, ",") {
			e := reflect.New(v.Type().Elem()).Elem()
			if err := setItem(e, strings.TrimSpace(item)); err != nil {
				return err
			}
			v.Set(reflect.Append(v, e))
		}
		return nil
	}
	return parseText(v, text)
}

// setItem parses text into the list item v. If the item is a section, text is the value of its
// short form; see shortField.
func setItem(v reflect.Value, text string) error {
	if !isSection(v.Type()) {
		return parseText(v, text)
	}
	short, found := shortField(v.Type())
	if !found {
		return errObjects
	}
	setDefaults(v)
	return parseText(v.FieldByIndex(short.index), text)
}
