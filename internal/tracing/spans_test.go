package tracing

import "testing"

func TestCopyASCIIChecksEveryByte(t *testing.T) {
	const text = "abcdefghijklmnopqrstuvwxyz0123456789"
	for size := range len(text) {
		value, to := []byte(text[:size]), make([]byte, size)
		if !copyASCII(to, value) || string(to) != text[:size] {
			t.Errorf("%q was rejected, or copied as %q", value, to)
		}
		for i := range value {
			value[i] = 0x80
			if copyASCII(to, value) {
				t.Errorf("%q was accepted", value)
			}
			value[i] = text[i]
		}
	}
}
