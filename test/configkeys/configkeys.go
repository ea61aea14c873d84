// Package configkeys visits every configuration key by reflection, so that a test can check that no key
// is missed in a place that handles all of them.
package configkeys

import (
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

// Visit calls visit for each leaf key under v. It allocates optional sections, and adds an item
// to empty lists of sections.
func Visit(v reflect.Value, path string, visit func(path string, tag reflect.StructTag, v reflect.Value)) {
	for _, f := range reflect.VisibleFields(v.Type()) {
		key := f.Tag.Get("key")
		if key == "" {
			continue
		}
		at, fv := strings.TrimPrefix(path+"."+key, "."), v.FieldByIndex(f.Index)
		if fv.Kind() == reflect.Pointer {
			if fv.IsNil() {
				fv.Set(reflect.New(f.Type.Elem()))
			}
			fv = fv.Elem()
		}
		if fv.Kind() == reflect.Slice && isSection(fv.Type().Elem()) {
			if fv.Len() == 0 {
				fv.Set(reflect.MakeSlice(fv.Type(), 1, 1))
			}
			at, fv = at+"[0]", fv.Index(0)
		}
		if isSection(fv.Type()) {
			Visit(fv, at, visit)
		} else {
			visit(at, f.Tag, fv)
		}
	}
}

func isSection(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[netip.Prefix]() {
		return false
	}
	_, auto := t.FieldByName("Given")
	return !auto
}

// ChangeValue sets v to a different value that its tag allows.
func ChangeValue(t *testing.T, v reflect.Value, tag reflect.StructTag) {
	t.Helper()
	switch v.Kind() {
	case reflect.String:
		is := v.String()
		v.SetString(is + "x")
		if words := tag.Get("oneof"); words != "" {
			v.SetString(strings.Split(strings.ReplaceAll("|"+words+"|", "|"+is+"|", "|"), "|")[1])
		}
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Int, reflect.Int64:
		more := int64(1)
		if v.Type() == reflect.TypeFor[time.Duration]() {
			more = int64(time.Second)
		}
		v.SetInt(v.Int() + more)
	case reflect.Float64:
		v.SetFloat(v.Float() + 0.5)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), v.Len()+1, v.Len()+1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		name := "x"
		if tag.Get("names") == "error_status" {
			name = "503"
		}
		v.SetMapIndex(reflect.ValueOf(name), reflect.ValueOf("y"))
	case reflect.Struct: // a config.Auto value
		v.FieldByName("Given").SetBool(true)
		ChangeValue(t, v.FieldByName("Value"), tag)
	default:
		t.Fatalf("the test knows no other value for a %s", v.Type())
	}
}
