package corpus

import (
	"bytes"
	"fmt"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/corpusfile"
	"github.com/quorate/quorate/test/h2test"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// h2Client sends the frames that a case describes and checks the responses.
type h2Client struct {
	*h2test.Client
	k      *conversation
	reader sync.WaitGroup
}

// startH2 starts an HTTP/2 client on k's connection, without sending the preface. The first refusal
// of each stream is reported on the refusals channel, so that a step that waits for the worker can
// fail early.
func (k *conversation) startH2(t testing.TB, refusals chan<- error) *h2Client {
	c := &h2Client{Client: h2test.NewClient(t, h2test.NewConn(k.client)), k: k}
	c.Stalled, c.IgnorePings = true, true // send nothing that the case does not describe
	reported := map[uint32]bool{}
	c.OnFrame = func(id uint32) {
		s := c.Stream(id)
		// A reset after a complete response is not a refusal.
		if reported[id] || (s.Status < 400 && (!s.WasReset || s.Complete) && c.GoAway == nil) {
			return
		}
		reported[id] = true
		select {
		case refusals <- fmt.Errorf("stream %d: %+v, GOAWAY %t", id, *s, c.GoAway != nil):
		default:
		}
	}
	c.reader.Go(c.ReadLoop)
	return c
}

// closedByProxy reports whether the proxy has sent GOAWAY or closed the connection. c.Mu must be
// held.
func (c *h2Client) closedByProxy() bool {
	return c.GoAway != nil || (c.Err != nil && !isTimeout(c.Err))
}

func TestHTTP2NotationEncodesFrames(t *testing.T) {
	var b bytes.Buffer
	c := &h2Client{Client: h2test.NewClient(t, h2test.NewConn(nil))}
	c.Framer = http2.NewFramer(&b, &b)
	c.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if err := corpusfile.SendFrames(c.Client, []string{"HEADERS 1 END_STREAM", "  :method: GET", "  :path: /", "  :scheme: http", "  2 x a: b c", "RST_STREAM 1 8"}); err != nil {
		t.Fatal(err)
	}
	f, err := c.ReadFrame()
	if err != nil {
		t.Fatal(err)
	}
	m, ok := f.(*http2.MetaHeadersFrame)
	if !ok || m.PseudoValue("method") != "GET" || len(m.RegularFields()) != 2 || m.RegularFields()[1].Value != "b c" || !m.StreamEnded() {
		t.Errorf("a frame came back as %v", f)
	}
	if f, err = c.ReadFrame(); err != nil || f.Header().Type != http2.FrameRSTStream {
		t.Errorf("a frame came back as %v, %v", f, err)
	}
	if err := corpusfile.SendFrames(c.Client, []string{"NOTHING 1"}); err == nil {
		t.Error("a frame of no type was written")
	}
}
