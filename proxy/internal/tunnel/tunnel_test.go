package tunnel

import (
	"bytes"
	"encoding/binary"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/wire"
	"github.com/quorate/quorate/test/panictest"
)

type panickingEnd struct{ End }

func (panickingEnd) TryRead([]byte) (int, error) { panic(panictest.Provoked) }

func TestPanicInTunnelIsConfined(t *testing.T) {
	var logs strings.Builder
	g := &Group{Log: slog.New(slog.NewTextHandler(&logs, nil))}
	d := direction{t: g.New(Config{}, nil), from: panickingEnd{}, quiet: true}
	if err := d.copy(); err != errPanicked || !strings.Contains(logs.String(), "request panicked") {
		t.Errorf("got %v, and logged %s", err, &logs)
	}
}

// webSocketFrame returns a binary frame with a payload that looks like Close frames.
func webSocketFrame(size int, masked bool) []byte {
	frame := []byte{0x82, byte(size)}
	switch {
	case size > 0xffff:
		frame = binary.BigEndian.AppendUint64([]byte{0x82, 127}, uint64(size))
	case size > 125:
		frame = binary.BigEndian.AppendUint16([]byte{0x82, 126}, uint16(size))
	}
	if masked {
		frame[1] |= 0x80
		frame = append(frame, 0, 0, 0, 0)
	}
	return append(frame, bytes.Repeat([]byte{0x88}, size)...)
}

// FuzzFrameScanner checks that the scanner stops exactly at the next frame boundary, however the stream
// is split into reads.
func FuzzFrameScanner(f *testing.F) {
	for _, size := range []uint32{0, 1, 125, 126, 0xffff, 0x10000} {
		for _, at := range []uint32{0, 1, 2, 3, 9, 13, 200} {
			f.Add(size, at, uint8(at), at%2 == 1)
		}
	}
	f.Fuzz(func(t *testing.T, size, at uint32, step uint8, masked bool) {
		frame := webSocketFrame(int(size%(1<<17)), masked)
		stream := slices.Concat(frame, frame, frame)
		stopAt := int(at) % (2 * len(frame))
		var s frameScanner
		for read := range slices.Chunk(stream[:stopAt], int(step)+1) {
			if n := s.scan(read, false); n != len(read) {
				t.Fatalf("consumed %d of %d bytes", n, len(read))
			}
		}
		end := stopAt
		for read := range slices.Chunk(stream[stopAt:], int(step)+1) {
			end += s.scan(read, true)
		}
		if want := (stopAt + len(frame) - 1) / len(frame) * len(frame); end != want || !s.atBoundary() || s.closed {
			t.Errorf("stopped at %d, want %d; state %+v", end, want, s)
		}
		if s.scan(goingAwayFrame, false); !s.closed {
			t.Error("a Close frame was not noticed")
		}
	})
}

// A fakeEnd has no input, and records its output.
type fakeEnd struct {
	End
	written          []byte
	writeErr         error
	isUnacknowledged bool
}

func (*fakeEnd) TryRead([]byte) (int, error) { return 0, io.EOF }
func (*fakeEnd) Lost(time.Duration) bool     { return false }
func (e *fakeEnd) Unacknowledged() bool      { return e.isUnacknowledged }

func (e *fakeEnd) Write(b []byte) (int, error) {
	e.written = append(e.written, b...)
	return len(b), e.writeErr
}

func goAway(t *Tunnel) { t.deadline.Store(int64(time.Since(epoch) + time.Hour)) }

func TestOnlyAWebSocketThatGoesAwayIsSentACloseFrame(t *testing.T) {
	for name, c := range map[string]struct {
		webSocket, goesAway, isAborted bool
		writeErr, want                 error
		written                        []byte
	}{
		"open":           {webSocket: true, want: io.EOF},
		"other protocol": {goesAway: true, want: io.EOF},
		"going away":     {webSocket: true, goesAway: true, want: io.EOF, written: goingAwayFrame},
		"broken client":  {webSocket: true, goesAway: true, writeErr: io.ErrClosedPipe, want: errShutdown, written: goingAwayFrame},
		"aborted":        {isAborted: true, want: errShutdown},
	} {
		client := &fakeEnd{writeErr: c.writeErr}
		tunnel := new(Group).New(Config{Client: client, Worker: new(wire.Conn), WebSocket: c.webSocket}, nil)
		if c.goesAway {
			goAway(tunnel)
		}
		if c.isAborted {
			tunnel.aborted.Store(errIdle)
		}
		d := direction{t: tunnel, from: new(fakeEnd), frames: tunnel.frames, quiet: true}
		if err := d.copy(); err != c.want || !bytes.Equal(client.written, c.written) {
			t.Errorf("%s: got %v, and wrote %x", name, err, client.written)
		}
	}
}

func TestTunnelIsCheckedWhileATimeoutCanExpire(t *testing.T) {
	for name, c := range map[string]struct {
		prepare          func(*Tunnel)
		isUnacknowledged bool
		clientTimeout    time.Duration
		want             bool
	}{
		"idle":              {clientTimeout: time.Hour},
		"going away":        {prepare: goAway, want: true},
		"half-closed":       {prepare: func(t *Tunnel) { t.halfClosed.Store(true) }, want: true},
		"unacknowledged":    {isUnacknowledged: true, clientTimeout: time.Hour, want: true},
		"no client timeout": {isUnacknowledged: true},
	} {
		client := &fakeEnd{isUnacknowledged: c.isUnacknowledged}
		tunnel := new(Group).New(Config{Client: client, Worker: new(wire.Conn), HalfClosedTimeout: time.Hour}, nil)
		if c.prepare != nil {
			c.prepare(tunnel)
		}
		if got := tunnel.check(c.clientTimeout); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestTCPConnectionDoesNotGoAway(t *testing.T) {
	tunnel := new(Group).New(Config{TCP: true}, nil)
	tunnel.GoAway()
	if tunnel.GoingAway() {
		t.Error("the connection would be closed within seconds")
	}
}

func (*fakeEnd) Interrupt() {}
