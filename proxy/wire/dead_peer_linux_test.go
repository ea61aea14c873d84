package wire

import (
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/wire/wiretest"
)

// A host that has vanished is lost after the limit, however long the connection was idle before.
func TestLost(t *testing.T) {
	const limit = 300 * time.Millisecond
	c, b := plain(t)
	must(c.Write([]byte("x")))
	until(t, "the first byte", func() bool { return !c.Lost(limit) && c.path.checked == 1 })
	time.Sleep(2 * limit)
	wiretest.Vanish(t, b)
	began := time.Now()
	must(c.Write([]byte("y")))
	until(t, "the loss", func() bool { return c.Lost(limit) })
	if took := time.Since(began); took < limit {
		t.Errorf("lost after %s", took)
	}
	wiretest.Return(t, b)
	until(t, "the return", func() bool { return !c.Lost(limit) && c.path.checked == 2 })
}

// A peer that does not read is there.
func TestFullIsNotLost(t *testing.T) {
	const limit = 300 * time.Millisecond
	c, b := plain(t)
	c.SetWriteTimeout(time.Millisecond)
	for piece := make([]byte, 1<<20); ; {
		if _, err := c.Write(piece); err != nil {
			break
		}
	}
	for end := time.Now().Add(5 * limit); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if c.Lost(limit) {
			t.Fatal("lost, and its kernel answers")
		}
	}
	wiretest.Vanish(t, b)
	until(t, "the loss", func() bool { return c.Lost(limit) })
}
