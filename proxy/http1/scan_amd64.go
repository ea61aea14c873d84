//go:build !purego

package http1

// indexControl is indexControlPortable for 16 bytes at a time.
//
//go:noescape
func indexControl(b []byte, i int) int

// scanPlainLines is scanPlainLinesPortable for 16 bytes at a time. It can load bytes between the length
// and the capacity of b, but accepts no line that depends on them.
//
//go:noescape
func scanPlainLines(b []byte, at int, to []Field) int
