package counters

import "testing"

func TestCacheCountsAddUp(t *testing.T) {
	sum := Cache{Requests: 10, Hits: 5, Stale: 1}
	sum.Add(Cache{Requests: 20, Hits: 7, Stale: 2})
	if sum != (Cache{Requests: 30, Hits: 12, Stale: 3}) {
		t.Errorf("the sum is %+v", sum)
	}
}
