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
