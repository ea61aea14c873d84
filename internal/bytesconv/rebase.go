package bytesconv

import (
	"reflect"
	"unsafe"
)

// Rebase redirects the strings and byte slices in *v that point into the buffer from, to the same
// offsets in the buffer to, and truncates them at its end. It includes unexported fields, nested
// structs and string slices, but does not follow pointers, interfaces or maps.
func Rebase[T any](v *T, from, to []byte) { rebase(reflect.ValueOf(v).Elem(), from, to) }

func rebase(v reflect.Value, from, to []byte) {
	switch kind := v.Kind(); {
	case kind == reflect.Struct:
		for _, field := range v.Fields() {
			rebase(field, from, to)
		}
	case kind == reflect.String:
		s := (*string)(unsafe.Pointer(v.UnsafeAddr()))
		if moved, ok := translate(unsafe.StringData(*s), len(*s), from, to); ok {
			*s = UnsafeString(moved)
		}
	case kind != reflect.Slice:
	case v.Type().Elem().Kind() == reflect.Uint8:
		b := (*[]byte)(unsafe.Pointer(v.UnsafeAddr()))
		if moved, ok := translate(unsafe.SliceData(*b), len(*b), from, to); ok {
			*b = moved
		}
	case v.Type().Elem().Kind() == reflect.String:
		for i := range v.Len() {
			rebase(v.Index(i), from, to)
		}
	}
}

// translate returns the part of to that corresponds to the n bytes at p, if p points into from.
func translate(p *byte, n int, from, to []byte) (moved []byte, ok bool) {
	offset := uintptr(unsafe.Pointer(p)) - uintptr(unsafe.Pointer(unsafe.SliceData(from)))
	if offset >= uintptr(cap(from)) {
		return nil, false
	}
	start, end := min(int(offset), len(to)), min(int(offset)+n, len(to))
	return to[start:end:end], true
}
