package wire

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// openSendFileTest returns both ends of a connection, and a file that is larger than their buffers.
func openSendFileTest(t *testing.T) (c *Conn, peer net.Conn, f *os.File, content []byte) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if peer, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	tcp := accepted.(*net.TCPConn)
	tcp.SetWriteBuffer(64 << 10)
	peer.(*net.TCPConn).SetReadBuffer(64 << 10)
	c, _ = Over(tcp)
	content = make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(content)
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if f, err = os.Open(name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		peer.Close()
		f.Close()
	})
	return c, peer, f, content
}

func TestSendFileStopsAtTheEndOfTheFile(t *testing.T) {
	c, peer, f, content := openSendFileTest(t)
	received := make(chan []byte)
	go func() {
		all, _ := io.ReadAll(peer)
		received <- all
	}()
	sent, err := c.SendFile(f, 7, len(content))
	c.Close()
	if got := <-received; err != io.ErrUnexpectedEOF || sent != len(content)-7 || c.Written() != uint64(sent) || !bytes.Equal(got, content[7:]) {
		t.Errorf("sent %d bytes, counted %d and received %d: %v", sent, c.Written(), len(got), err)
	}
}

func TestSendFileTimesOutIfThePeerDoesNotRead(t *testing.T) {
	c, _, f, content := openSendFileTest(t)
	c.SetWriteTimeout(50 * time.Millisecond)
	if sent, err := c.SendFile(f, 0, len(content)); err != os.ErrDeadlineExceeded || sent == 0 {
		t.Errorf("sent %d bytes: %v", sent, err)
	}
}
