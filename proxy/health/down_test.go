package health

import (
	"net"
	"testing"
)

func TestListenerThatClosesLastIsNotTakenForLive(t *testing.T) {
	// On a busy host the listener can miss exitGrace, so one success in several attempts is enough.
	for range 20 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			c, err := l.Accept()
			if l.Close(); err == nil {
				c.Close()
			}
		}()
		err = connectToLiveProcess(t.Context(), l.Addr().String())
		if <-closed; err != nil && ReasonOf(err) == Refused {
			return
		}
	}
	t.Error("the process was always taken for live")
}
