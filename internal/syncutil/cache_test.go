package syncutil

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCacheExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads, version := 0, 0
		get := CacheWhile(time.Second, func() int { return version }, func() int { reads++; return reads })
		for range 1000 {
			if got := get(); got != 1 {
				t.Fatalf("%d reads at one moment", got)
			}
		}
		time.Sleep(time.Second + time.Millisecond)
		if got := get(); got != 2 {
			t.Errorf("a second later: read %d", got)
		}
		version++
		if got := get(); got != 3 {
			t.Errorf("with another version: read %d", got)
		}
	})
}
