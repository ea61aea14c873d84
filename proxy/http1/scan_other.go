//go:build !amd64 || purego

package http1

func indexControl(b []byte, i int) int { return indexControlPortable(b, i) }

func scanPlainLines(b []byte, at int, to []Field) int { return scanPlainLinesPortable(b, at, to) }
