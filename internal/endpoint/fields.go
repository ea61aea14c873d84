package endpoint

import (
	"cmp"
	"reflect"
	"strings"
)

// A Location is the part of an HTTP message that carries a field. Its value is the name of the tag.
type Location string

// The values of Field.In.
const (
	InPath   Location = "path"
	InQuery  Location = "query"
	InHeader Location = "header"
	InJSON   Location = "json"
	InBody   Location = "body"
)

// A Field is one value of a request or a response.
type Field struct {
	In       Location
	Name     string // in the message; for InBody, the comma-separated media types
	Optional bool   // a JSON field that is omitted if it is empty
	Struct   reflect.StructField
}

// Fields returns the fields of a struct type that travel in a message, including those of embedded
// structs.
func Fields(t reflect.Type) (fields []Field) {
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous || !f.IsExported() {
			continue
		}
		if field, ok := locate(f); ok {
			fields = append(fields, field)
		}
	}
	return fields
}

func locate(f reflect.StructField) (Field, bool) {
	for _, in := range []Location{InPath, InQuery, InHeader, InBody} {
		if name, ok := f.Tag.Lookup(string(in)); ok {
			return Field{In: in, Name: name, Struct: f}, true
		}
	}
	name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "-" {
		return Field{}, false
	}
	return Field{In: InJSON, Name: cmp.Or(name, f.Name), Optional: strings.Contains(options, "omit"), Struct: f}, true
}

// FieldsIn returns those Fields of a struct type that have the given location.
func FieldsIn(t reflect.Type, in Location) (fields []Field) {
	for _, f := range Fields(t) {
		if f.In == in {
			fields = append(fields, f)
		}
	}
	return fields
}

// of returns the field's value in a struct.
func (f Field) of(request reflect.Value) reflect.Value { return request.FieldByIndex(f.Struct.Index) }

// IsBool reports whether the field is a boolean, or a pointer to one.
func (f Field) IsBool() bool {
	t := f.Struct.Type
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Bool
}
