package goroutines

import "runtime"

// A Turn decides whether a goroutine should yield the CPU before a read whose data is expected
// soon. On a busy CPU the data arrives while other goroutines run, so the read succeeds without
// blocking. With idle CPUs, yielding only wakes one of them needlessly. A Turn therefore keeps
// yielding while that helps; otherwise it yields on only one call in 32, to find out whether it
// helps again.
type Turn struct{ calls, missesLeft uint8 }

// maxMisses is how many consecutive yields can fail to help before a Turn stops yielding.
const maxMisses = 8

// Yield lets other goroutines run if that is likely to help. Call it before each read, and call
// Helped after the read.
func (t *Turn) Yield() {
	if t.shouldYield() {
		runtime.Gosched()
	}
}

func (t *Turn) shouldYield() bool {
	t.calls++
	return t.missesLeft > 0 || t.calls%32 == 1
}

// Helped records whether data was available on the first read attempt.
func (t *Turn) Helped(yes bool) {
	if yes {
		t.missesLeft = maxMisses
	} else if t.missesLeft > 0 {
		t.missesLeft--
	}
}
