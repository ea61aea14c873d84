package standin

import (
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"
)

func TestTCPWorkerEchoesItsClientsAndReportsOthers(t *testing.T) {
	strays := make(chan string, 1)
	w, err := StartTCPWorker("t1", func(received string) { strays <- received })
	if err != nil {
		t.Fatal(err)
	}
	defer w.Kill()
	c, err := DialTCP(w.Address, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Echo(make([]byte, 1<<20)); err != nil || c.Worker != "t1" {
		t.Errorf("%s has echoed with %v", c.Worker, err)
	}
	if _, err := http.Get("http://" + w.Address); err == nil || <-strays != "GET / HTT" {
		t.Error("the request was not reported")
	}
	w.Kill()
	if c.Echo([]byte("x")) == nil {
		t.Error("the connection has outlived its worker")
	}
}

func TestTCPClientNoticesAlteredData(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			io.WriteString(conn, "t1\nabd")
			io.Copy(io.Discard, conn)
			conn.Close()
		}
	}()
	c, err := DialTCP(listener.Addr().String(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Echo([]byte("abc")); !errors.As(err, new(AlteredError)) {
		t.Errorf("got %v", err)
	}
}
