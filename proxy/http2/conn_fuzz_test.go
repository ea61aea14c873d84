package http2

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

// FuzzConn sends arbitrary frames while handlers read and respond concurrently. It checks that
// nothing deadlocks (synctest would report it), that all flow-control credit is returned, and that
// the output queue is bounded.
//
// The input encodes each frame as type, flags, stream ID, length and payload. DATA frames carry 100
// zeros per unit of length instead of a payload. A HEADERS frame with the flag 0x40 starts with a
// valid request.
func FuzzConn(f *testing.F) {
	const (
		end   = "\x05" // END_STREAM and END_HEADERS
		open  = "\x44" // END_HEADERS, plus the fuzz-only flag 0x40, which inserts a valid request
		whole = "\x45"
	)
	f.Add([]byte("\x01" + whole + "\x01\x00" + "\x01" + whole + "\x03\x00" + "\x01" + whole + "\x05\x00" + "\x08\x00\x00\x04\x00\x7f\x00\x00"))
	f.Add([]byte("\x01" + open + "\x01\x00" + "\x00\x00\x01\xff" + "\x00\x01\x01\x20" + "\x01" + open + "\x03\x00" + "\x00\x00\x03\xff" + "\x03\x00\x03\x04\x00\x00\x00\x08"))
	f.Add([]byte("\x04\x00\x00\x06\x00\x04\x00\x00\x00\x00" + "\x01" + whole + "\x01\x00" + "\x08\x00\x01\x04\x00\x00\x01\x00" + "\x04\x00\x00\x06\x00\x04\x00\x01\x00\x00"))
	f.Add([]byte("\x01" + open + "\x07\x00" + "\x00\x08\x07\x10" + "\x01" + end + "\x07\x05\x00\x01a\x01b" + "\x06\x00\x00\x0812345678" + "\x10\x00\x00\x07\x00\x00\x00\x07u=1"))
	f.Add([]byte("\x01\x40\x09\x00" + "\x09\x00\x09\x00" + "\x09\x04\x09\x05\x00\x01a\x01b" + "\x07\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > 2000 {
			return // longer inputs are slower and add no coverage
		}
		runInBubble(t, func(t *testing.T) { runFuzzConn(t, b) })
	})
}

func runFuzzConn(t *testing.T, b []byte) {
	var exchanges sync.WaitGroup
	p := connect(t, Config{Streams: 5, HeaderBytes: 1000, WebSockets: true, Begin: func(s *Stream) {
		exchanges.Go(func() { serveFuzzStream(s) })
	}})
	if len(b)%2 == 1 {
		p.slow = time.Second
	}
	slowly := len(b)%3 == 0 // deliver frames in pieces
	good := []byte{0x83, 0x87, 0x84, 0x01, 1, 'a'}
	for len(b) >= 4 && p.ended == nil {
		kind, flags, stream, n := b[0], b[1], uint32(b[2]), int(b[3])
		b = b[4:]
		var payload []byte
		if kind == byte(kindData) {
			payload = make([]byte, 100*n)
			if flags&flagPadded != 0 && n > 0 {
				payload[0] = byte(n)
			}
		} else {
			if kind == byte(kindHeaders) && flags&0x40 != 0 {
				payload = good
			}
			n = min(n, len(b))
			payload = slices.Concat(payload, b[:n])
			b = b[n:]
		}
		p.frames.WriteRawFrame(http2.FrameType(kind), http2.Flags(flags), stream, payload)
		if slowly && len(payload) > 1 {
			half := p.out.Len() - len(payload)/2
			n, _ := p.ReceiveSlow(p.out.Bytes()[:half])
			p.out.Next(n)
		}
		p.send()
		if kind%2 == 0 {
			synctest.Wait()
		}
		p.checkAccounting()
		p.Conn.mu.Lock()
		if waits := p.queuedBytes(); waits > 2*maxQueuedOutput {
			t.Errorf("%d bytes wait to be written", waits)
		}
		p.Conn.mu.Unlock()
	}
	p.Leave()
	time.Sleep(10 * time.Second)
	p.End()
	exchanges.Wait()
	p.checkAccounting()
	p.forEachFrame(func(http2.Frame) {})
}

// serveFuzzStream is a handler whose behaviour depends on the stream ID.
func serveFuzzStream(s *Stream) {
	if s.Bad != nil {
		reply(s, 10)
		return
	}
	switch s.id / 2 % 6 {
	case 0: // responds after reading the whole body
		if _, err := drainBody(s); err == ErrGone {
			s.Close(Cancel)
			return
		}
		reply(s, 100_000)
	case 1: // responds immediately
		reply(s, 100_000)
	case 2: // responds while reading
		answered := inBackground(func() error {
			a, head := s.Head(nil, 200)
			err := s.Send(a.End(head), make([]byte, 70_000), false, 5*time.Second)
			s.Interrupt()
			return err
		})
		drainBody(s)
		if answered() == nil {
			s.Resume()
			a, trailers := s.Fields(nil)
			s.Send(a.End(AppendField(trailers, []byte("X-Sum"), []byte("1"))), nil, true, 0)
		}
		s.Close(NoError)
	case 3: // echoes the body
		b := make([]byte, 5000)
		for {
			n, err := s.Read(b, time.Now().Add(time.Minute))
			if err != nil || s.Send(nil, b[:n], false, time.Minute) != nil {
				break
			}
		}
		s.Close(InternalError)
	case 4: // fails
		s.Close(InternalError)
	case 5: // responds slowly
		time.Sleep(3 * time.Second)
		reply(s, 0)
	}
}
