package http2

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/http1"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

func TestEveryStatusCodeIsEncoded(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		for status := 100; status < 1000; status++ {
			id := uint32(2*status + 1)
			s := p.openRequest(id, true)
			a, head := s.Head(nil, status)
			s.Send(a.End(head), nil, true, 0)
			s.Close(NoError)
			p.want(fmt.Sprintf("%d :status=%d, end", id, status))
		}
	})
}

func TestResponseFieldNamesAreLowercased(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{})
		s := p.openRequest(1, true)
		a, out := s.Head(nil, 200)
		b := []byte("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nX-POWERED-By: a\r\nConnection: close, X-Hop\r\nX-Hop: 1\r\nSet-Cookie: a=b\r\nSet-Cookie: c=d\r\n" +
			"Date: now\r\nEmpty:\r\nTransfer-Encoding: chunked\r\n\r\n")
		var r http1.Response
		if _, err := r.Parse(b, http1.Limits{}); err != nil {
			t.Fatal(err)
		}
		out, dated := AppendFields(out, &r, b)
		s.Send(a.End(out), []byte("x"), false, 0)
		a, out = s.Fields(nil)
		s.Send(a.End(AppendField(out, []byte("X-Sum"), []byte("7"))), nil, true, 0)
		s.Close(NoError)
		p.want("1 :status=200 content-type=text/plain x-powered-by=a set-cookie=a=b set-cookie=c=d date=now empty=", "1 1 bytes", "1 x-sum=7, end")
		if !dated {
			t.Error("there is a date")
		}
	})
}

// Set-Cookie is marked as "never indexed". If an intermediary added cookies to its HPACK table, an
// attacker could guess them by probing that table.
func TestSetCookieIsNeverIndexed(t *testing.T) {
	d := hpack.NewDecoder(tableSize, func(f hpack.HeaderField) {
		if f.Name != "set-cookie" || f.Value != "a" || !f.Sensitive {
			t.Errorf("%+v", f)
		}
	})
	if _, err := d.Write(AppendField(nil, []byte("Set-Cookie"), []byte("a"))); err != nil {
		t.Error(err)
	}
}

// A header block that exceeds one frame continues in CONTINUATION frames. END_STREAM is set on the
// HEADERS frame.
func TestLargeResponseHeadersUseContinuation(t *testing.T) {
	for _, size := range []int{maxFrame - 100, maxFrame, maxFrame + 1, 5*maxFrame + 7} {
		for _, end := range []bool{true, false} {
			runInBubble(t, func(t *testing.T) {
				p := connect(t, Config{})
				s := p.openRequest(1, true)
				value := strings.Repeat("v", size-len("\x88\x00\x03x-a\x7f\x81\x7f"))
				a, out := s.Head(nil, 200)
				out = a.End(AppendField(out, []byte("x-a"), []byte(value)))
				if err := s.Send(out, nil, end, 0); err != nil {
					t.Fatal(err)
				}
				heads, ended := 0, false
				p.forEachFrame(func(f http2.Frame) {
					h := f.(*http2.MetaHeadersFrame)
					heads++
					ended = h.StreamEnded()
					if got := h.RegularFields(); len(got) != 1 || got[0].Value != value || h.PseudoValue("status") != "200" {
						t.Errorf("%d fields", len(got))
					}
				})
				if heads != 1 || ended != end {
					t.Errorf("%d bytes: %d heads, ended %v", size, heads, ended)
				}
				s.Close(Cancel)
			})
		}
	}
}

func TestAppendRefusal(t *testing.T) {
	fr := http2.NewFramer(nil, bytes.NewReader(AppendRefusal(nil, EnhanceYourCalm)))
	for _, want := range []string{"settings", "away after 0 ENHANCE_YOUR_CALM"} {
		if f, err := fr.ReadFrame(); err != nil || describeFrame(f) != want {
			t.Errorf("%v, %v", f, err)
		}
	}
}

// After the client reduces its table size, the next header block starts with a size update, even if
// it spans several frames.
func TestSmallerTable(t *testing.T) {
	runInBubble(t, func(t *testing.T) {
		p := connect(t, Config{}, http2.Setting{ID: http2.SettingHeaderTableSize, Val: 64})
		p.frames.ReadMetaHeaders = nil
		for i, size := range []int{5, maxFrame, 3 * maxFrame} {
			p.frames.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: 0}, http2.Setting{ID: http2.SettingHeaderTableSize, Val: 8192})
			for again := range uint32(2) {
				s := p.openRequest(uint32(4*i+1)+2*again, true)
				a, out := s.Head(nil, 200)
				s.Send(a.End(AppendField(out, []byte("x-a"), make([]byte, size))), nil, true, 0)
				s.Close(NoError)
				p.forEachFrame(func(f http2.Frame) {
					h, ok := f.(*http2.HeadersFrame)
					if want := []byte{0x20, 0x88}[again]; ok && (h.HeaderBlockFragment()[0] != want || !h.StreamEnded()) {
						t.Errorf("%d bytes, head %d begins with %x", size, again, h.HeaderBlockFragment()[0])
					}
				})
			}
		}
	})
}
