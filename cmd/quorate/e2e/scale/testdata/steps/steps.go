// Package steps holds the counters of the quorate binary that the scale tests build.
package steps

import (
	"os"
	"reflect"
	"sync/atomic"
	"syscall"
	"unsafe"
)

// counters has an element for each site. It is nil if the process does not count.
var counters = mapCounters(os.Getenv("SCALE_TEST_COUNTERS"))

// mapCounters maps a file into memory. All processes of a cluster add to the same file, which the
// test can read at any time.
func mapCounters(name string) []atomic.Int64 {
	if name == "" {
		return nil
	}
	file, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		panic(err)
	}
	memory, err := syscall.Mmap(int(file.Fd()), 0, int(info.Size()), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return unsafe.Slice((*atomic.Int64)(unsafe.Pointer(&memory[0])), len(memory)/8)
}

// Add counts n steps at a site. Inlining it thousands of times would slow down the build.
//
//go:noinline
func Add(site, n int) {
	if counters != nil {
		counters[site].Add(int64(n))
	}
}

// AddLen counts a step for each element of v, if that is a slice or a map, and returns v.
//
//go:noinline
func AddLen[T any](site int, v T) T {
	value := reflect.ValueOf(v)
	if value.Kind() == reflect.Slice || value.Kind() == reflect.Map {
		Add(site, value.Len())
	}
	return v
}
