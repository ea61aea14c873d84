package wire

import (
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/wire/wiretest"
	"github.com/quorate/quorate/test/testenv"
)

// Lost reports a vanished host only after the time limit has passed. Time during which the
// connection was idle does not count towards that limit.
func TestVanishedHostIsLost(t *testing.T) {
	testenv.SkipIfShort(t)
	const limit = 300 * time.Millisecond
	c, b := plainConn(t)
	must(c.Write([]byte("x")))
	testenv.Eventually(t, "the first byte", func() bool { return !c.Lost(limit) && c.liveness.checked == 1 })
	time.Sleep(2 * limit)
	wiretest.Vanish(t, b)
	began := time.Now()
	must(c.Write([]byte("y")))
	testenv.Eventually(t, "the loss", func() bool { return c.Lost(limit) })
	if took := time.Since(began); took < limit {
		t.Errorf("lost after %s", took)
	}
	wiretest.Return(t, b)
	testenv.Eventually(t, "the return", func() bool { return !c.Lost(limit) && c.liveness.checked == 2 })
}

func TestPeerThatDoesNotReadIsNotLost(t *testing.T) {
	testenv.SkipIfShort(t)
	const limit = 300 * time.Millisecond
	c, b := plainConn(t)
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
	testenv.Eventually(t, "the loss", func() bool { return c.Lost(limit) })
}
