//go:build !amd64 || purego

package http1

func indexControl(b []byte, i int) int { return indexControlPortable(b, i) }

func skipLettersAndHyphens(b []byte, i int) int { return skipLettersAndHyphensPortable(b, i) }
