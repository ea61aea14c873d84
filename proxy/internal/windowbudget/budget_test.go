package windowbudget

import "testing"

func TestBorrowTakesAtMostAnEighthOfWhatIsLeft(t *testing.T) {
	b := New(800, false)
	check := func(n int, want bool, wantUsed int64) {
		t.Helper()
		if got := b.Borrow(n); got != want || b.Used() != wantUsed {
			t.Fatalf("Borrow(%d) = %v with %d bytes used, want %v with %d", n, got, b.Used(), want, wantUsed)
		}
	}
	check(101, false, 0)
	check(100, true, 100)
	check(88, false, 100)
	check(87, true, 187)
	b.Return(187)
	check(100, true, 100)
}

func TestEmptyBudgetLendsOnlyZeroBytes(t *testing.T) {
	if b := New(0, false); !b.Borrow(0) || b.Borrow(1) {
		t.Error("want 0 bytes to be lent, and 1 to be refused")
	}
}
