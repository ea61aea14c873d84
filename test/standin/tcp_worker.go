package standin

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
)

// tcpHello is the first line from a TCPClient. It is an invalid request, so a web server would respond to it.
const tcpHello = "hello\r\n\r\n"

// A TCPWorker is a server on a free loopback port. It sends its name to each TCPClient, and then echoes its data.
type TCPWorker struct {
	Name, Address string

	listener net.Listener
	open     sync.Map // the connections, as keys
	running  sync.WaitGroup
}

// StartTCPWorker starts a TCPWorker. It passes to stray the first bytes of any client that is not a TCPClient.
func StartTCPWorker(name string, stray func(received string)) (*TCPWorker, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	w := &TCPWorker{Name: name, Address: listener.Addr().String(), listener: listener}
	w.running.Go(func() { w.accept(stray) })
	return w, nil
}

func (w *TCPWorker) accept(stray func(string)) {
	for {
		conn, err := w.listener.Accept()
		if err != nil {
			break
		}
		w.open.Store(conn, true)
		w.running.Go(func() {
			defer w.open.Delete(conn)
			defer conn.Close()
			w.serve(conn, stray)
		})
	}
	for conn := range w.open.Range {
		conn.(net.Conn).Close()
	}
}

func (w *TCPWorker) serve(conn net.Conn, stray func(string)) {
	hello := make([]byte, len(tcpHello))
	n, err := io.ReadFull(conn, hello)
	if !strings.HasPrefix(tcpHello, string(hello[:n])) {
		stray(string(hello[:n]))
		return
	}
	if err == nil { // a health check sends nothing
		io.WriteString(conn, w.Name+"\n")
		io.Copy(conn, conn)
	}
}

// URL returns the address as shared.workers has it.
func (w *TCPWorker) URL() string { return "tcp://" + w.Address }

// Kill closes the listener and all connections.
func (w *TCPWorker) Kill() {
	w.listener.Close()
	w.running.Wait()
}

// A TCPClient is a connection to a TCPWorker.
type TCPClient struct {
	Worker string // the first line that has arrived

	conn    net.Conn
	in      *bufio.Reader
	timeout time.Duration
}

// DialTCP connects to a worker or a listener, and waits for the worker's name. The timeout applies to each step.
func DialTCP(address string, timeout time.Duration) (*TCPClient, error) {
	conn, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	c := &TCPClient{conn: conn, in: bufio.NewReader(conn), timeout: timeout}
	conn.SetDeadline(time.Now().Add(timeout))
	io.WriteString(conn, tcpHello) // after a failure, the read fails too
	line, err := c.in.ReadString('\n')
	if err != nil {
		conn.Close()
		return nil, err
	}
	c.Worker = strings.TrimSpace(line)
	return c, nil
}

// An AlteredError means that other data has returned than was sent.
type AlteredError struct{ Sent, Received int }

func (e AlteredError) Error() string {
	return fmt.Sprintf("the %d bytes that have returned differ from the first of the %d that were sent", e.Received, e.Sent)
}

// Echo sends data, and waits for it to return.
func (c *TCPClient) Echo(data []byte) error {
	c.conn.SetDeadline(time.Now().Add(c.timeout))
	var sending sync.WaitGroup
	defer sending.Wait()
	sending.Go(func() { c.conn.Write(data) }) // after a failure, the read fails too
	received := make([]byte, len(data))
	n, err := io.ReadFull(c.in, received)
	if !bytes.Equal(received[:n], data[:n]) {
		return AlteredError{len(data), n}
	}
	return err
}

// Close closes the connection.
func (c *TCPClient) Close() { c.conn.Close() }
