//go:build check

package scorecard

import (
	"context"
	"crypto/tls"
	"net"
	"sync"

	"golang.org/x/net/websocket"

	"github.com/quorate/quorate/internal/syncutil"
)

// A webSocket exchanges a message every second until it is closed or dropped.
type webSocket struct {
	close     func()
	isDropped bool // valid after close
}

func (s *shop) openWebSocket(u shopper) *webSocket {
	cfg, err := websocket.NewConfig("ws://"+shopSite+s.context+"/socket", "http://"+shopSite)
	s.must(err)
	cfg.Header.Set("Cookie", "JSESSIONID="+u.session)
	socket, err := net.Dial("tcp", u.address)
	s.must(err)
	stream := socket
	if s.certificate != nil {
		stream = tls.Client(socket, s.clientTLS())
	}
	conn, err := websocket.NewClient(cfg, stream)
	s.must(err)

	w := new(webSocket)
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for range syncutil.Every(ctx, visitInterval) {
			if echo(conn) != nil {
				w.isDropped = ctx.Err() == nil
				return
			}
		}
	})
	w.close = func() {
		cancel()
		socket.Close()
		running.Wait()
	}
	s.t.Cleanup(w.close)
	return w
}

func echo(conn *websocket.Conn) error {
	message := "x"
	if err := websocket.Message.Send(conn, message); err != nil {
		return err
	}
	return websocket.Message.Receive(conn, &message)
}
