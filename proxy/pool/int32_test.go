package pool

import (
	"math"
	"testing"
)

// A connection stays reusable after more requests than an int can count, which takes days on a
// 32-bit platform.
func TestExchangeCountSaturates(t *testing.T) {
	p, _ := newTrustedPool(t)
	c := p.Get(Criteria{Once: false})
	c.Exchanges = math.MaxInt - 2
	p.Put(c, -1)
	for range 3 {
		wantOnceConn(t, p, c, "at the largest count")
	}
	if c.Exchanges != math.MaxInt-1 {
		t.Errorf("%d exchanges, want %d", c.Exchanges, math.MaxInt-1)
	}
}
