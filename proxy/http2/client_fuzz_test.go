package http2

import (
	"io"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/http1"
)

// FuzzClient passes arbitrary frames to a client with two open streams. No field may add a line to the headers
// that it returns, and each stream must end once the connection has.
func FuzzClient(f *testing.F) {
	frame := func(kind frameType, flags byte, stream uint32, payload string) string {
		return string(appendFrameHeader(nil, len(payload), kind, flags, stream)) + payload
	}
	f.Add(frame(kindHeaders, 4, 1, "\x88\x00\x01a\x01b") + frame(kindData, 0, 1, "hi") + frame(kindHeaders, 5, 1, "\x00\x01c\x01d"))
	f.Add(frame(kindHeaders, 4, 3, "\x08\x03103") + frame(kindHeaders, 5, 3, "\x88\x5c\x010") + frame(kindGoAway, 0, 0, strings.Repeat("\x00", 8)))
	f.Fuzz(func(t *testing.T, frames string) {
		c := NewClient(Config{Writer: io.Discard, Over: func() {}, HeaderBytes: 1000})
		block := AppendRequest(nil, []byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n"), "http", true)
		streams := []*Stream{c.Open(block, true), c.Open(block, false)}
		c.Receive([]byte(frame(kindSettings, 0, 0, "") + frames))
		c.Fail(io.EOF)
		for _, s := range streams {
			heads, err := s.TakeHeaders(nil)
			if len(heads) == 0 && err == nil {
				t.Error("the stream has neither a response nor an error")
			}
			for line := range strings.Lines(string(heads)) {
				text, ok := strings.CutSuffix(line, "\r\n")
				if name, _, _ := strings.Cut(text, ":"); !ok || strings.ContainsAny(text, "\r\x00") || http1.NameOf(name) == http1.TransferEncoding {
					t.Errorf("header line %q", line)
				}
			}
			for n, err := 0, error(nil); err == nil; {
				if n, err = s.TakeBody(make([]byte, 100)); n == 0 && err == nil {
					t.Fatal("the body does not end")
				}
			}
			s.Release(false)
		}
		c.End()
	})
}
