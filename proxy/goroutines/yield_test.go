package goroutines

import "testing"

// A Turn keeps yielding while that helps at least once in eight reads, and otherwise yields rarely.
func TestTurnYieldsWhileItHelps(t *testing.T) {
	var turn Turn
	yields := func(reads int, helps func(i int) bool) (n int) {
		for i := range reads {
			due := turn.shouldYield()
			if due {
				n++
			}
			turn.Helped(due && helps(i))
		}
		return n
	}
	if n := yields(320, func(int) bool { return false }); n != 10 {
		t.Errorf("%d yields in 320 reads that they do not help", n)
	}
	if n := yields(320, func(i int) bool { return i%8 == 0 }); n < 320-32 {
		t.Errorf("%d yields in 320 reads that they help", n)
	}
	if n := yields(320, func(int) bool { return false }); n > 10+maxMisses {
		t.Errorf("%d yields in 320 reads that they help no more", n)
	}
}
