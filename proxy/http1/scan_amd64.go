//go:build !purego

package http1

// indexControl is indexControlPortable for 16 bytes at a time.
//
//go:noescape
func indexControl(b []byte, i int) int

// skipLettersAndHyphens is skipLettersAndHyphensPortable for 16 bytes at a time.
//
//go:noescape
func skipLettersAndHyphens(b []byte, i int) int
