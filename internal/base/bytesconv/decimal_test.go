package bytesconv

import (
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
