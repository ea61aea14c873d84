package ajpserver

import (
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

// fromProxy prefixes a payload with the proxy's packet header.
func fromProxy(payload string) string { return "\x12\x34" + ajptest.Packet(payload)[2:] }

func TestServerAnswersPingsAndCompletesRequestDuringShutdown(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.WriteHeader(http.StatusCreated)
		io.WriteString(w, r.Method+" "+r.RequestURI+" "+string(body))
	}), func(net.Conn, http.ConnState) {})
	defer s.Close()
	served := make(chan error)
	go func() { served <- s.Serve(l) }()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	exchange := func(send, want string) {
		t.Helper()
		io.WriteString(conn, send)
		got := make([]byte, len(want))
		if _, err := io.ReadFull(conn, got); err != nil || string(got) != want {
			t.Fatalf("got %q, %v; want %q", got, err, want)
		}
	}
	exchange(fromProxy("\x0a"), ajptest.Pong)
	text := ajptest.Text
	post := "\x02\x04" + text("HTTP/1.1") + text("/shop") + text("127.0.0.1") + text("") + text("localhost") + "\x00\x50\x00" +
		"\x00\x01\xa0\x08" + text("4") + "\x05" + text("a=1") + "\xff"
	exchange(fromProxy(post)+fromProxy("\x00\x02ab"), ajptest.Ask(maxChunk))

	stopped := make(chan error)
	go func() { stopped <- s.Shutdown(t.Context()) }()
	<-served
	exchange(fromProxy("\x00\x02cd"), ajptest.Head(http.StatusCreated)+ajptest.Body("POST /shop?a=1 abcd")+ajptest.End)
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}
