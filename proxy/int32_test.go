package proxy

import (
	"math"
	"testing"
)

// The tests in this file use values that overflow a 32-bit int. Run them with GOARCH=386 as well.

func TestNextShardStaysInRange(t *testing.T) {
	s := &stats{shards: 4}
	s.next.Store(math.MaxInt32)
	for want := range s.shards {
		if got := s.nextShard(); got != want {
			t.Errorf("shard %d, want %d", got, want)
		}
	}
}

func TestHugeResponseHeaderLimitIsCapped(t *testing.T) {
	for _, limit := range []int64{math.MaxInt32, 2 << 30, 4<<30 + 10, math.MaxInt64} {
		s, err := newUpstreamSettings(Upstream{MaxResponseHeaderBytes: limit})
		if err != nil {
			t.Fatal(err)
		}
		if s.MaxResponseHeaderBytes != 1<<30 {
			t.Errorf("a limit of %d became %d, want 1 GiB", limit, s.MaxResponseHeaderBytes)
		}
	}
}
