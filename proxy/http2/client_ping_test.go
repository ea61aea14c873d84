package http2

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestPingEndsOnlyAConnectionThatStaysSilent(t *testing.T) {
	afterTimeout := func(s *Stream) error {
		s.TakeHeaders(nil)
		time.Sleep(2 * time.Second)
		_, err := s.TakeBody(nil)
		return err
	}
	runClient(t, "frozen", func(t *testing.T, p testServer) {
		s := p.request(true)
		p.respond(1, false, ":status: 200")
		p.Ping(time.Second)
		p.want("ping quorate")
		err := afterTimeout(s)
		s.Release(true)
		synctest.Wait()
		if err != errNoPingResponse || !p.over.Load() {
			t.Errorf("got %v; the connection has ended: %t", err, p.over.Load())
		}
	})
	runClient(t, "quiet", func(t *testing.T, p testServer) {
		s := p.request(true)
		p.respond(1, false, ":status: 200")
		p.Ping(time.Second)
		p.want("ping quorate")
		p.frames.WritePing(true, [8]byte([]byte("quorate\n")))
		p.send()
		p.Ping(time.Second)
		p.want()
		if err := afterTimeout(s); err != nil {
			t.Error(err)
		}
		p.frames.WriteData(1, false, []byte("x"))
		p.send()
		p.Ping(time.Second)
		p.want("ping quorate")
	})
	runClient(t, "before the response", func(t *testing.T, p testServer) {
		p.complete(1)
		s := p.request(true)
		p.Ping(time.Second)
		p.want()
		if err := afterTimeout(s); err != nil {
			t.Error(err)
		}
	})
}

func TestObsoletePingTimeoutHasNoEffect(t *testing.T) {
	startPing := func(p testServer) *Stream {
		s := p.request(true)
		p.respond(1, false, ":status: 200")
		s.TakeHeaders(nil)
		p.Ping(time.Second)
		p.want("ping quorate")
		return s
	}
	runClient(t, "after another error", func(t *testing.T, p testServer) {
		s := startPing(p)
		first := errors.New("the first error")
		p.Fail(first)
		time.Sleep(2 * time.Second) // on the fake clock
		if _, err := s.TakeBody(nil); err != first {
			t.Errorf("got %v, want %v", err, first)
		}
	})
	runClient(t, "after the response", func(t *testing.T, p testServer) {
		s := startPing(p)
		timer := p.client.ping.timer
		p.frames.WritePing(true, [8]byte([]byte("quorate\n")))
		p.send()
		synctest.Wait()
		timer.Reset(0) // as if it had fired just before it was stopped
		time.Sleep(2 * time.Second)
		if _, err := s.TakeBody(nil); err != nil {
			t.Error(err)
		}
	})
}
