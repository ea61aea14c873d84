package config

import (
	"maps"
	"reflect"
	"slices"
)

// Refused returns an Errors for values that another package has found invalid, for example because
// of the contents of a file. The rules argument maps each invalid key to the reason. Refused
// returns nil if that map is empty.
func (c *Config) Refused(rules map[string]string) error {
	if len(rules) == 0 {
		return nil
	}
	errs := Errors{File: c.file}
	for _, key := range slices.Sorted(maps.Keys(rules)) {
		at, value := c.sourceOf(key)
		errs.List = append(errs.List, Error{Place: at.place, Key: key, Value: value, Rule: rules[key], order: at.order})
	}
	errs.sort()
	return errs
}

// sourceOf returns the position at which a key was set, and its value as text. For a key that was
// not set, it returns the position of the enclosing section and the current value.
func (c *Config) sourceOf(path string) (position, string) {
	if at := c.positions.get(path); at != nil {
		return *at, at.text
	}
	return c.positions.find(path), textOf(valueAt(reflect.ValueOf(c).Elem(), path))
}

// valueAt returns the value of a key below v, or the zero Value if there is no such key.
func valueAt(v reflect.Value, path string) reflect.Value {
	steps, ok := parseKeyPath(path)
	if !ok {
		return reflect.Value{}
	}
	for _, s := range steps {
		if isAuto(v.Type()) {
			v = v.FieldByName("Value")
		}
		if isOptional(v.Type()) {
			v = v.Elem()
		}
		switch {
		case v.IsValid() && isSection(v.Type()):
			f, found := fieldNamed(v.Type(), s.name)
			if !found {
				return reflect.Value{}
			}
			v = v.FieldByIndex(f.index)
		case v.IsValid() && isList(v.Type()) && s.index >= 0 && s.index < v.Len():
			v = v.Index(s.index)
		default:
			return reflect.Value{}
		}
	}
	return v
}

// textOf formats a value for an error message: a string without quotes, and a section in its short
// form. It returns "" for a value that has no one-line form.
func textOf(v reflect.Value) string {
	switch {
	case !v.IsValid() || isOptional(v.Type()) || isObjects(v.Type()):
		return ""
	case isSection(v.Type()):
		if short, found := shortField(v.Type()); found {
			return textOf(v.FieldByIndex(short.index))
		}
		return ""
	case isAuto(v.Type()) && v.FieldByName("Given").Bool():
		return textOf(v.FieldByName("Value"))
	case isAuto(v.Type()), isList(v.Type()), v.Kind() == reflect.Map:
		return formatFlow(v)
	}
	return formatText(v)
}
