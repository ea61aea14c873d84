package config

import (
	"encoding/json"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"
)

// This file generates the JSON Schema of a configuration file from the struct tags.
//
// The loader reads every scalar as text, so it accepts 80 and "80" alike, whereas a validator sees
// the types that its YAML parser has inferred. The schema therefore allows every type that a valid
// spelling can have. It leaves string formats and the relations between keys to the loader.

// A jsonSchema is a schema or subschema in JSON Schema 2020-12. Pattern applies only to strings, and
// the bounds only to numbers, so one schema can describe values of several types.
type jsonSchema struct {
	Dialect     string `json:"$schema,omitempty"`
	Title       string `json:"title,omitempty"`
	Description string `json:"description,omitempty"`
	Default     any    `json:"default,omitempty"`

	Type    []string `json:"type,omitempty"`
	Enum    []any    `json:"enum,omitempty"`
	Pattern string   `json:"pattern,omitempty"`
	Minimum *int64   `json:"minimum,omitempty"`
	Maximum *int64   `json:"maximum,omitempty"`

	Items                *jsonSchema            `json:"items,omitempty"`
	Properties           map[string]*jsonSchema `json:"properties,omitempty"`
	AdditionalProperties any                    `json:"additionalProperties,omitempty"` // false or a *jsonSchema
}

// The text forms of values, in the syntax that RE2 and ECMA-262 have in common.
const (
	booleanForm  = `true|True|TRUE|yes|Yes|YES|on|On|ON|false|False|FALSE|no|No|NO|off|Off|OFF`
	decimalForm  = `([0-9]+\.?[0-9]*|\.[0-9]+)`
	timeForm     = `(0|(` + decimalForm + `(ns|us|µs|μs|ms|s|m|h))+)`
	durationForm = `[0-9]+d|([0-9]+d)?` + timeForm
	sizeForm     = `[0-9]+(B|KiB|MiB|GiB|TiB)?`
	networkForm  = `[0-9A-Fa-f:.]+(/[0-9]+)?`
)

// punctuatedRules are the string formats that require a slash or a colon, so that their values never
// look like a number or a boolean.
var punctuatedRules = []string{
	"address", "address_or_none", "connector", "worker_url",
	"path_prefix", "whole_path", "context", "replacement", "ready_path", "check_path",
}

// generateSchema returns the text of the schema.
func generateSchema() (string, error) {
	root := sectionSchema(reflect.TypeFor[Config]())
	root.Dialect = "https://json-schema.org/draft/2020-12/schema"
	root.Title = "quorate configuration"
	root.Description = "The configuration file of a quorate replica. `quorate config check` also checks string formats, files and the relations between settings."

	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(root)
	return text.String(), err
}

func sectionSchema(t reflect.Type) *jsonSchema {
	s := &jsonSchema{Type: []string{"object", "null"}, Properties: map[string]*jsonSchema{}, AdditionalProperties: false}
	for _, f := range fieldsOf(t) {
		s.Properties[f.name] = keySchema(f)
	}
	if short, found := shortField(t); found {
		s.Type = append(s.Type, s.Properties[short.name].Type...)
		s.Pattern = s.Properties[short.name].Pattern
	}
	return s
}

// keySchema returns the schema of a key, with its description and its default.
func keySchema(f field) *jsonSchema {
	s := valueSchema(f.typ, f.tag)
	s.Description = f.tag.Get("doc") + "."
	if isSection(f.typ) || isOptional(f.typ) {
		return s
	}
	if !isObjects(f.typ) && s.Enum == nil {
		// The description has the units, and the bounds that a schema cannot apply to text.
		s.Description += "\n\nType: " + strings.ReplaceAll(describeType(f, ""), "`", "") + "."
	}
	if f.tag.Get("reload") != "" {
		s.Description += "\n\nReloadable."
	}
	s.Default = defaultValue(f)

	// An empty value leaves an enumerated key without a default unset.
	if s.Enum != nil && withoutAuto(f.typ).Kind() == reflect.String && f.tag.Get("default") == "" {
		s.Enum = append(s.Enum, "")
	}
	return s
}

// defaultValue returns the default of a key as the reference shows it, or nil if it is empty.
func defaultValue(f field) (value any) {
	v := reflect.New(f.typ).Elem()
	setDefault(v, f.tag)
	if err := yaml.Unmarshal([]byte(defaultOf(v)), &value); err != nil {
		panic("config: default of " + f.name + ": " + err.Error())
	}
	return value
}

func valueSchema(t reflect.Type, tag reflect.StructTag) *jsonSchema {
	switch {
	case isOptional(t):
		return sectionSchema(t.Elem())
	case isSection(t):
		return sectionSchema(t)
	case isAuto(t):
		return allowAuto(valueSchema(withoutAuto(t), tag))
	case isList(t):
		return &jsonSchema{Type: []string{"array"}, Items: valueSchema(t.Elem(), tag)}
	case t.Kind() == reflect.Map:
		return &jsonSchema{Type: []string{"object"}, AdditionalProperties: valueSchema(t.Elem(), tag)}
	case tag.Get("oneof") != "":
		return enumSchema(strings.Split(tag.Get("oneof"), "|"))
	}
	return scalarSchema(t, tag)
}

// withoutAuto returns T for Auto[T], and any other type unchanged.
func withoutAuto(t reflect.Type) reflect.Type {
	if !isAuto(t) {
		return t
	}
	value, _ := t.FieldByName("Value")
	return value.Type
}

// allowAuto extends s to accept the word auto.
func allowAuto(s *jsonSchema) *jsonSchema {
	switch {
	case s.Enum != nil:
		s.Enum = slices.Insert(s.Enum, 0, any("auto"))
	case s.Items != nil:
		s.Type, s.Pattern = append(s.Type, "string"), anchored("auto")
	case s.Pattern != "":
		s.Pattern = "^(auto|" + strings.TrimPrefix(s.Pattern, "^(")
	}
	return s
}

// enumSchema accepts the given words. A word that is a number, such as 1.2, need not be quoted.
func enumSchema(words []string) *jsonSchema {
	s := new(jsonSchema)
	for _, word := range words {
		if _, isNumber := parseDecimal(word); isNumber {
			s.Enum = append(s.Enum, json.Number(word))
		}
		s.Enum = append(s.Enum, word)
	}
	return s
}

// scalarSchema has a case for each type of parseText.
func scalarSchema(t reflect.Type, tag reflect.StructTag) *jsonSchema {
	switch t {
	case reflect.TypeFor[string]():
		if slices.Contains(punctuatedRules, tag.Get("rule")) {
			return &jsonSchema{Type: []string{"string"}}
		}
		return &jsonSchema{Type: []string{"string", "number", "boolean"}}
	case reflect.TypeFor[bool]():
		return &jsonSchema{Type: []string{"boolean", "string"}, Pattern: anchored(booleanForm)}
	case reflect.TypeFor[int]():
		s := integerSchema(t, tag, `[0-9]+`)
		if s.Maximum == nil {
			s.Maximum = new(int64(math.MaxInt32))
		}
		return s
	case reflect.TypeFor[Size]():
		return integerSchema(t, tag, sizeForm)
	case reflect.TypeFor[time.Duration]():
		return unitSchema(tag, durationForm)
	case reflect.TypeFor[Rate]():
		return unitSchema(tag, `0|`+decimalForm+`/s`)
	case reflect.TypeFor[ByteRate]():
		return unitSchema(tag, `0|`+sizeForm+`/s`)
	case reflect.TypeFor[Share]():
		return &jsonSchema{Type: []string{"number", "string"}, Pattern: anchored(decimalForm), Minimum: new(int64(0)), Maximum: new(int64(1))}
	case reflect.TypeFor[netip.Prefix]():
		return &jsonSchema{Type: []string{"string"}, Pattern: anchored(networkForm)}
	}
	panic("config: no JSON Schema for " + strconv.Quote(t.String()))
}

// integerSchema accepts an integer within the bounds of the tag, or a string of the given form.
func integerSchema(t reflect.Type, tag reflect.StructTag, form string) *jsonSchema {
	s := &jsonSchema{Type: []string{"integer", "string"}, Pattern: anchored(form), Minimum: new(int64(0))}
	if low := tag.Get("min"); low != "" {
		s.Minimum = new(parseBound(t, low))
	}
	if high := tag.Get("max"); high != "" {
		s.Maximum = new(parseBound(t, high))
	}
	return s
}

// unitSchema accepts a string of the given form. The only number that needs no unit is 0, which a
// lower bound rules out.
func unitSchema(tag reflect.StructTag, form string) *jsonSchema {
	if tag.Get("min") != "" {
		return &jsonSchema{Type: []string{"string"}, Pattern: anchored(form)}
	}
	return &jsonSchema{Type: []string{"string", "integer"}, Pattern: anchored(form), Minimum: new(int64(0)), Maximum: new(int64(0))}
}

func anchored(form string) string { return "^(" + form + ")$" }
