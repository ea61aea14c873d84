package bytesconv

import (
	"fmt"
	"math"
	"strconv"
	"testing"
)

func TestAppendUint(t *testing.T) {
	for n := range uint64(10_100) {
		for _, n := range []uint64{n, 1<<32 + n} {
			if got := string(AppendUint([]byte("x"), n)); got != "x"+strconv.FormatUint(n, 10) {
				t.Fatalf("%d gives %q", n, got)
			}
		}
	}
}

func TestAppendInt(t *testing.T) {
	for _, n := range []int64{math.MinInt64, -1, 0, math.MaxInt64} {
		if got := string(AppendInt(nil, n)); got != fmt.Sprint(n) {
			t.Errorf("%d gives %q", n, got)
		}
	}
}

func TestAppendDigits(t *testing.T) {
	for group := range uint32(10_000) {
		for width, n := range map[int]uint32{3: group / 10, 6: group * 99, 8: group*10_000 + 9999 - group} {
			if got := string(AppendDigits([]byte("x"), n, width)); got != fmt.Sprintf("x%0*d", width, n) {
				t.Fatalf("%d with width %d gives %q", n, width, got)
			}
		}
	}
}
