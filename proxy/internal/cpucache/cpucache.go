// Package cpucache asks the CPU to load memory that will be needed soon. Under load, other requests and the kernel
// evict a request's state while it waits. Loading that state all at once is faster than missing each cache line in turn.
package cpucache

import "unsafe"

// Prefetch starts loading *p, which can be nil.
func Prefetch[T any](p *T) { prefetch(uintptr(unsafe.Pointer(p)), unsafe.Sizeof(*p)) }

// PrefetchStart starts loading the first 128 bytes of s.
func PrefetchStart[T any](s []T) { prefetch(uintptr(unsafe.Pointer(unsafe.SliceData(s))), 128) }

// stackBytes is about the depth of the stack of a request that waits for its worker.
const stackBytes = 1536

// PrefetchStack starts loading the frames of the callers.
func PrefetchStack() {
	var here byte
	prefetch(uintptr(unsafe.Pointer(&here)), stackBytes)
}
