package config

import (
	"net/netip"
	"reflect"
	"strings"
	"time"
)

// describeType summarises the values that a key accepts.
func describeType(f field, path string) string {
	t := f.typ
	auto := ""
	if isAuto(t) {
		auto, t = "`auto` or ", reflect.New(t).Elem().FieldByName("Value").Type()
	}
	if isObjects(t) {
		if _, found := shortField(t.Elem()); found {
			return "list of addresses or " + itemsLink(path)
		}
		return "list of " + itemsLink(path)
	}
	list := ""
	if isList(t) {
		list, t = "list: ", t.Elem()
	}
	if t.Kind() == reflect.Map {
		list, t = "map: ", t.Elem()
	}
	return auto + list + describeScalar(t, f.tag)
}

// itemsLink links to the table of a list item's keys. Heading anchors omit dots and brackets.
func itemsLink(path string) string {
	return "[items](#" + strings.NewReplacer(".", "", "[]", "").Replace(path) + ")"
}

// describeScalar summarises the accepted values for a scalar of type t.
func describeScalar(t reflect.Type, tag reflect.StructTag) string {
	low, high := tag.Get("min"), tag.Get("max")
	switch {
	case tag.Get("oneof") != "":
		return "`" + strings.ReplaceAll(tag.Get("oneof"), "|", "`, `") + "`"
	case low != "" && high != "":
		return low + " to " + high
	case tag.Get("file") == "dir":
		return "directory"
	case tag.Get("file") != "":
		return "file"
	}
	text := ""
	switch t {
	case reflect.TypeFor[bool]():
		return "boolean"
	case reflect.TypeFor[int]():
		text = "integer"
	case reflect.TypeFor[time.Duration]():
		text = "duration"
	case reflect.TypeFor[Size]():
		text = "size"
	case reflect.TypeFor[Rate]():
		text = "rate"
	case reflect.TypeFor[ByteRate]():
		text = "byte rate"
	case reflect.TypeFor[Share]():
		text = "0 to 1"
	case reflect.TypeFor[netip.Prefix]():
		text = "network"
	default:
		text = ruleText(tag.Get("rule"))
	}
	switch {
	case low != "":
		text += ", at least " + low
	case high != "":
		text += ", at most " + high
	}
	return text
}

// ruleText describes the string format that a rule tag requires.
func ruleText(rule string) string {
	if rule == "" || rule == "given" || rule == "header_value" || rule == "body" || rule == "verbatim" {
		return "string"
	}
	must := checkText(rule, "\x00")
	return strings.TrimPrefix(strings.TrimPrefix(must, "must be "), "auto or ")
}
