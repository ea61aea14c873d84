package bytesconv

import (
	"fmt"
	"math/bits"
	"testing"
)

func TestAppendHex(t *testing.T) {
	for shift := range 64 {
		v := bits.RotateLeft64(0x0123456789abcdef, shift)
		if got, want := string(AppendHex([]byte("-"), v)), fmt.Sprintf("-%016x", v); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
