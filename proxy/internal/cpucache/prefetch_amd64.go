//go:build !purego

package cpucache

// prefetch only gives hints to the CPU, so the address does not have to be valid.
func prefetch(address, size uintptr)
