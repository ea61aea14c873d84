package http2

import (
	"bytes"
	"os"
	"testing"
	"time"
)

// While another goroutine has yielded before its write, a stream adds a small response to that write.
// It writes a large one itself.
func TestStreamTakesOverAGatheredWrite(t *testing.T) {
	for _, tc := range []struct {
		size, window, written int
		err                   error
	}{
		{1000, maxWindow, 0, nil},
		{minUngatheredWrite, maxWindow, minUngatheredWrite, nil},
		{3 * maxQueuedOutput, maxWindow, 3 * maxQueuedOutput, nil},
		{1000, 10, 0, os.ErrDeadlineExceeded},
	} {
		var out bytes.Buffer
		c := newConn(Config{Writer: &out})
		c.window, c.initialWindow, c.writing, c.gathering = tc.window, tc.window, true, true
		err := c.newStream(1).Send(nil, bytes.Repeat([]byte("x"), tc.size), true, time.Millisecond)
		written, waits := bytes.Count(out.Bytes(), []byte("x")), tc.written == 0
		if err != tc.err || written != tc.written || c.writing != waits || c.gathering != waits {
			t.Errorf("%+v: %v after %d bytes; writing %t, gathering %t", tc, err, written, c.writing, c.gathering)
		}
	}
}

// longestWrite records the length of the longest write.
type longestWrite int

func (w *longestWrite) Write(b []byte) (int, error) {
	*w = max(*w, longestWrite(len(b)))
	return len(b), nil
}

func TestLongResponseIsWrittenInPiecesThatFitIntoOnePacket(t *testing.T) {
	const (
		packet     = 45 * 1448 // the full Ethernet segments that fit into 64 KiB
		tlsFraming = 4 * 29    // four records of TLS 1.2
	)
	var longest longestWrite
	c := newConn(Config{Writer: &longest})
	c.window, c.initialWindow = maxWindow, maxWindow
	if err := c.newStream(1).Send(nil, make([]byte, 1<<20), true, time.Second); err != nil {
		t.Fatal(err)
	}
	if longest < packet*9/10 || longest+tlsFraming > packet {
		t.Errorf("the longest write has %d bytes, and a packet holds %d", longest, packet)
	}
}
