// Package bytesconv converts byte slices to strings without copying, for the data path.
package bytesconv

import "unsafe"

// UnsafeString returns a string that shares its memory with b. The string is valid only until b is
// modified or its buffer is reused, so a caller that keeps the string must clone it.
func UnsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
