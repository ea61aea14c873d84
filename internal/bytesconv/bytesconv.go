// Package bytesconv converts byte slices to strings without copying, for the data path.
package bytesconv

import "unsafe"

// UnsafeString returns a string that shares its memory with b. The string is valid only until b is
// modified or its buffer is reused, so a caller that keeps the string must clone it.
func UnsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// UnsafeBytes returns the memory of s, which the caller must not modify.
func UnsafeBytes[T ~string | ~[]byte](s T) []byte {
	return unsafe.Slice(unsafe.StringData(*(*string)(unsafe.Pointer(&s))), len(s)) // a slice header starts like a string's
}

// TrimQuotes removes a pair of enclosing double quotes. It does not interpret escapes.
func TrimQuotes(s string) string {
	if len(s) >= 2 && s[0] == '"' && s[len(s)-1] == '"' {
		return s[1 : len(s)-1]
	}
	return s
}
