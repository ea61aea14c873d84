package localuser

import (
	"net"
	"testing"
)

// connect returns both ends of a connection to the listener, and closes the listener.
func connect(t *testing.T, listener net.Listener) (client, server net.Conn) {
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	server, err = listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return client, server
}
