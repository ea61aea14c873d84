package maputil

import (
	"maps"
	"runtime"
	"testing"
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestShrinkKeepsEntriesAndReleasesDeletedOnes(t *testing.T) {
	before := liveHeap()
	m := map[int]int{}
	for i := range 100_000 {
		m[i] = -i
	}
	maps.DeleteFunc(m, func(key, _ int) bool { return key != 7 })
	m = Shrink(m)
	if kept := liveHeap() - before; kept > 100_000 {
		t.Errorf("one entry occupies %d bytes", kept)
	}
	if !maps.Equal(m, map[int]int{7: -7}) {
		t.Errorf("got %v, want only the entry 7", m)
	}
}
