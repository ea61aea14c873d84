//go:build unix

package pace

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
)

// With one CPU, the reader runs only if the scheduler polls the network.
func TestYieldLetsArrivedDataBeRead(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var received atomic.Int64
	go func() {
		for {
			if _, err := conn.Read(make([]byte, 1)); err != nil {
				return
			}
			received.Add(1)
		}
	}()
	const messages = 100
	yields := 0
	for sent := range int64(messages) {
		if _, err := conn.WriteTo([]byte{0}, conn.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		for ; received.Load() <= sent; yields++ {
			Yield()
		}
	}
	if yields > 100*messages { // runtime.Gosched needs thousands for each message
		t.Errorf("%d messages were read after %d yields", messages, yields)
	}
}

func TestPipeIsLeftEmptyAndFailsWhenClosed(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	p := pipe{reader, writer}
	if err := p.passByte(); err != nil {
		t.Error(err)
	}
	writer.Close()
	if rest, err := io.ReadAll(reader); len(rest) > 0 || err != nil {
		t.Errorf("the pipe still has %q, %v", rest, err)
	}
	if err := p.passByte(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("with a closed writer: %v", err)
	}
}
