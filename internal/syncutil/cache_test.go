package syncutil

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCachePerSecondExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reads := 0
		get := cachePerSecond(func() int { reads++; return reads })
		for range 1000 {
			if got := get(); got != 1 {
				t.Fatalf("%d reads at one moment", got)
			}
		}
		time.Sleep(time.Second + time.Millisecond)
		if got := get(); got != 2 {
			t.Errorf("a second later: read %d", got)
		}
	})
}
