package grpcwire

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
)

func messageOfSize(n int) []byte {
	b := binary.BigEndian.AppendUint32([]byte{0}, uint32(n))
	for i := range n {
		b = append(b, byte(i%251))
	}
	return b
}

// FuzzRelay checks that the output equals the input, and pauses inside a message only if SentPartly says so.
func FuzzRelay(f *testing.F) {
	for _, step := range []uint16{0, 3, 16383, 40_000} {
		f.Add(slices.Concat(messageOfSize(2), messageOfSize(0), messageOfSize(70_000), []byte("\x00\xff\xff\xff\xffabcdefgh")), step)
	}
	f.Fuzz(func(t *testing.T, input []byte, step uint16) {
		var r Relay
		var seen Messages
		var output []byte
		write := func(b []byte) error {
			seen.Scan(b)
			output = append(output, b...)
			return nil
		}
		for piece := range slices.Chunk(input, int(step)+1) {
			r.Forward(piece, false, write)
			if seen.AtBoundary() == r.SentPartly() || seen.Count != r.Count {
				t.Fatalf("after %d bytes: %d of %d messages, SentPartly %t", len(output), seen.Count, r.Count, r.SentPartly())
			}
		}
		r.Forward(nil, true, write)
		if !bytes.Equal(output, input) || heldInProcess.Load() != 0 {
			t.Errorf("%d of %d bytes, and %d still held", len(output), len(input), heldInProcess.Load())
		}
	})
}

func TestRelayHoldsMessagesWithinLimits(t *testing.T) {
	discard := func([]byte) error { return nil }
	isHeld := func(message []byte) bool {
		r := new(Relay)
		t.Cleanup(r.Discard)
		for piece := range slices.Chunk(message[:len(message)-1], 16<<10) {
			r.Forward(piece, false, discard)
		}
		partly := r.SentPartly()
		if partly {
			r.Forward([]byte("x\x00\xff\xff\xff\xffx"), false, discard)
			if r.SentPartly() {
				t.Error("there is no boundary between two large messages")
			}
		}
		return !partly
	}
	if isHeld(messageOfSize(maxHeldMessage + 1)) {
		t.Error("a message above the limit is held")
	}
	held, largest := 0, messageOfSize(maxHeldMessage)
	for held < 20 && isHeld(largest) {
		held++
	}
	if held != 15 { // each needs slightly more than a sixteenth
		t.Errorf("%d of the largest messages are held at a time, want 15", held)
	}
}
