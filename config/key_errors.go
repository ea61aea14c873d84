package config

import (
	"maps"
	"reflect"
	"slices"
)

// Refused returns an Errors for keys whose values are wrong for a reason that only others than this
// package can see, such as what is in a file. rules has the reasons, by key. It is nil without any.
func (c *Config) Refused(rules map[string]string) error {
	if len(rules) == 0 {
		return nil
	}
	errs := Errors{File: c.file}
	for _, key := range slices.Sorted(maps.Keys(rules)) {
		at, value := c.written(key)
		errs.List = append(errs.List, Error{Place: at.place, Key: key, Value: value, Rule: rules[key], order: at.order})
	}
	errs.sort()
	return errs
}

// written returns where a key was written, and its value as text. For a key that was not written these
// are the place of the section around it and the present value.
func (c *Config) written(path string) (origin, string) {
	if at := c.places.get(path); at != nil {
		return *at, at.text
	}
	return c.places.find(path), textOf(valueAt(reflect.ValueOf(c).Elem(), path))
}

// valueAt finds the value of a key below v. It is not valid if there is no such key.
func valueAt(v reflect.Value, path string) reflect.Value {
	steps, ok := flagSteps(path)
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

// textOf is a value as an error shows it: a text without quotes, a section by its short form, "" for
// what has no text in one line.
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
		return flow(v)
	}
	return formatText(v)
}
