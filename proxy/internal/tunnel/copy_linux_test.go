package tunnel

import (
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/wire"
	"github.com/quorate/quorate/test/testenv"
)

// connect returns both ends of a connection.
func connect(t *testing.T) (*wire.Conn, *net.TCPConn) {
	t.Helper()
	l := testenv.Listen(t)
	defer l.Close()
	peer, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { accepted.Close() })
	c, err := wire.Over(accepted.(*net.TCPConn))
	if err != nil {
		t.Fatal(err)
	}
	return c, peer.(*net.TCPConn)
}

// The kernel reports a reset only once. If a write gets it, the next read finds EOF.
func TestResetThatAWriteDiscoversIsNotForwardedAsEOF(t *testing.T) {
	for _, isQuiet := range []bool{true, false} {
		client, clientPeer := connect(t)
		worker, workerPeer := connect(t)
		tunnel := new(Group).New(Config{Client: client, Worker: worker, TCP: true}, nil)
		tunnel.toWorker = direction{t: tunnel, from: client, to: worker, sender: "client", receiver: "worker", quiet: true}
		tunnel.toClient = direction{t: tunnel, from: worker, to: client, sender: "worker", receiver: "client", quiet: isQuiet}
		clientPeer.SetLinger(0)
		clientPeer.Close()
		testenv.Eventually(t, "the reset has arrived", client.Gone)
		workerPeer.Write([]byte("progress"))
		worker.Wait()

		tunnel.toClient.end(tunnel.toClient.run())
		tunnel.toWorker.end(tunnel.toWorker.run())
		if _, toWorker := tunnel.Completed(); toWorker {
			t.Errorf("quiet %t: the worker takes the client's data for complete", isQuiet)
		}
	}
}

// A stalledEnd calls a function before a write returns.
type stalledEnd struct {
	*wire.Conn
	afterWrite func()
}

func (e stalledEnd) Write(b []byte) (int, error) {
	defer e.afterWrite()
	return e.Conn.Write(b)
}

func TestEOFWaitsForAWriteThatHasGotTheReset(t *testing.T) {
	client, clientPeer := connect(t)
	worker, workerPeer := connect(t)
	tunnel := new(Group).New(Config{Client: client, Worker: worker, TCP: true}, nil)
	var reading sync.WaitGroup
	readEOF := func() {
		reading.Go(func() { tunnel.toWorker.end(tunnel.toWorker.run()) })
		workerPeer.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		_, err := workerPeer.Read(make([]byte, 1))
		if err == io.EOF {
			t.Error("the worker takes the client's data for complete")
		}
	}
	tunnel.toWorker = direction{t: tunnel, from: client, to: worker, quiet: true}
	tunnel.toClient = direction{t: tunnel, from: worker, to: stalledEnd{client, readEOF}, quiet: true}
	clientPeer.SetLinger(0)
	clientPeer.Close()
	testenv.Eventually(t, "the reset has arrived", client.Gone)
	workerPeer.Write([]byte("progress"))
	worker.Wait()

	tunnel.toClient.end(tunnel.toClient.run())
	reading.Wait()
	if !tunnel.isAborted() {
		t.Error("the reset is not forwarded")
	}
}

func TestFirstCheckOfATCPConnectionStartsKeepAlive(t *testing.T) {
	client, _ := connect(t)
	worker, _ := connect(t)
	client.Socket().SetKeepAlive(false)
	worker.Socket().SetKeepAlive(false)
	new(Group).New(Config{Client: client, Worker: worker, TCP: true}, nil).check(0)
	for name, c := range map[string]*wire.Conn{"client": client, "worker": worker} {
		c.Control(func(fd uintptr) {
			isOn, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE)
			if isOn == 0 {
				t.Errorf("the %s gets no probes (%v)", name, err)
			}
		})
	}
}
