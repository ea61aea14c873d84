//go:build !amd64 || purego

package cpucache

func prefetch(address, size uintptr) {}
