package servertest

import (
	"io"
	"net"
	"testing"
)

// ListenTCPWorker starts a server on a free loopback port, and returns its address. It sends its name and a
// line break to each client, and then echoes what it receives. It stops listening when the test ends.
func ListenTCPWorker(t testing.TB, name string) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				io.WriteString(conn, name+"\n")
				io.Copy(conn, conn)
			}()
		}
	}()
	return listener.Addr().String()
}
