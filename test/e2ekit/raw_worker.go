package e2ekit

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/mcmp/client"
)

// RawWorker is a minimal HTTP server that writes directly to its sockets, so that measurements
// reflect the replica's work. The last two path segments select the response, which is "ok" by
// default:
//
//	/app/bytes/1024     that many bytes, with a Content-Length
//	/app/chunks/1024    that many bytes, in chunks of 1000
//	/app/hold/30s       nothing for that long
//	/app/half/30s       the headers and half of the body, then nothing for that long
//	/app/events/500ms   server-sent events at that interval, each with its Clock value
type RawWorker struct {
	Address       string
	mcmp          *client.Client
	Body          []byte         // the data from which response bodies are built
	Started       time.Time      // the zero point of Clock
	BytesReceived atomic.Int64   // request body bytes
	Held          atomic.Int64   // "hold" and "half" requests that are currently waiting
	Disconnected  chan time.Time // receives the time whenever such a request's connection is closed

	listener net.Listener
	stop     context.CancelFunc
	group    sync.WaitGroup
	mu       sync.Mutex
	conns    map[net.Conn]bool
}

// StartRawWorker starts a RawWorker and waits until the replicas route to it.
func (c *Cluster) StartRawWorker(name string, contexts ...string) *RawWorker {
	c.T.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.T.Fatal(err)
	}
	o := &RawWorker{
		Address:      l.Addr().String(),
		Body:         bytes.Repeat([]byte("0123456789abcde\n"), 64<<10/16),
		Started:      time.Now(),
		Disconnected: make(chan time.Time, 1000),
		listener:     l,
		conns:        map[net.Conn]bool{},
	}
	mc := client.Config{
		Node:         client.Node{Route: name, Host: "127.0.0.1", Port: l.Addr().(*net.TCPAddr).Port, Type: "http"},
		StatusPeriod: 5 * time.Second,
		Log:          slog.New(slog.DiscardHandler),
	}
	for _, r := range c.Replicas {
		mc.Proxies = append(mc.Proxies, client.Proxy{Address: r.MCMP})
	}
	host := client.Host{Name: "localhost"}
	for _, p := range contexts {
		host.Contexts = append(host.Contexts, client.Context{Path: p})
	}
	mc.Hosts = []client.Host{host}
	if o.mcmp, err = client.New(mc); err != nil {
		c.T.Fatal(err)
	}
	var ctx context.Context
	ctx, o.stop = context.WithCancel(context.Background())
	o.group.Go(o.acceptLoop)
	o.group.Go(func() { o.mcmp.Run(ctx) })
	c.T.Cleanup(o.close)
	c.AwaitWorkersUp(name)
	return o
}

func (o *RawWorker) close() {
	o.stop()
	o.listener.Close()
	o.mu.Lock()
	for conn := range o.conns {
		conn.Close()
	}
	o.conns = nil
	o.mu.Unlock()
	o.group.Wait()
	o.mcmp.Close()
}

func (o *RawWorker) acceptLoop() {
	for {
		conn, err := o.listener.Accept()
		if err != nil {
			return
		}
		o.mu.Lock()
		if o.conns == nil {
			conn.Close()
		} else {
			o.conns[conn] = true
			o.group.Go(func() { o.serveConn(conn) })
		}
		o.mu.Unlock()
	}
}

// rawRequest is a request to a RawWorker.
type rawRequest struct {
	conn     net.Conn
	in       *bufio.Reader
	method   string
	action   string // bytes, chunks, hold, half or events
	argument string
	length   int64 // body length, or -1 if chunked
}

func (o *RawWorker) serveConn(conn net.Conn) {
	defer func() {
		conn.Close()
		o.mu.Lock()
		delete(o.conns, conn)
		o.mu.Unlock()
	}()
	k := &rawRequest{conn: conn, in: bufio.NewReaderSize(conn, 64<<10)}
	for k.readHeader() == nil && o.discardBody(k) == nil && o.writeResponse(k) == nil {
	}
}

// readHeader reads the request line and headers. It does not validate them, because other tests
// cover that.
func (k *rawRequest) readHeader() error {
	line, err := k.in.ReadSlice('\n')
	if err != nil {
		return err
	}
	words := strings.Fields(string(line))
	if len(words) != 3 {
		return fmt.Errorf("request line %q", line)
	}
	k.method, k.length = words[0], 0
	path, _, _ := strings.Cut(words[1], "?")
	segments := strings.Split(path, "/")
	k.action, k.argument = "", ""
	if n := len(segments); n >= 2 {
		k.action, k.argument = segments[n-2], segments[n-1]
	}
	for {
		line, err := k.in.ReadSlice('\n')
		if err != nil {
			return err
		}
		name, value, _ := bytes.Cut(bytes.TrimRight(line, "\r\n"), []byte(": "))
		switch {
		case len(name) == 0:
			return nil
		case bytes.EqualFold(name, []byte("Content-Length")):
			if k.length, err = strconv.ParseInt(string(value), 10, 64); err != nil {
				return err
			}
		case bytes.EqualFold(name, []byte("Transfer-Encoding")):
			k.length = -1
		}
	}
}

var discardBuffers = sync.Pool{New: func() any { return new([256 << 10]byte) }}

// discardBody reads and discards the request body.
func (o *RawWorker) discardBody(k *rawRequest) error {
	if k.length < 0 {
		for {
			line, err := k.in.ReadSlice('\n')
			if err != nil {
				return err
			}
			n, err := strconv.ParseInt(strings.TrimSpace(string(line)), 16, 64)
			if err != nil {
				return err
			}
			if err := o.discardBytes(k, n); err != nil {
				return err
			}
			if _, err := k.in.Discard(len("\r\n")); err != nil || n == 0 {
				return err
			}
		}
	}
	return o.discardBytes(k, k.length)
}

func (o *RawWorker) discardBytes(k *rawRequest, n int64) error {
	if there := min(n, int64(k.in.Buffered())); there > 0 {
		k.in.Discard(int(there))
		o.BytesReceived.Add(there)
		n -= there
	}
	if n == 0 {
		return nil
	}
	sink := discardBuffers.Get().(*[256 << 10]byte)
	defer discardBuffers.Put(sink)
	for n > 0 {
		got, err := k.in.Read(sink[:min(n, int64(len(sink)))])
		o.BytesReceived.Add(int64(got))
		if n -= int64(got); err != nil {
			return err
		}
	}
	return nil
}

func (o *RawWorker) writeResponse(k *rawRequest) error {
	switch k.action {
	case "bytes":
		return o.writeBytes(k)
	case "chunks":
		return o.writeChunks(k)
	case "hold", "half":
		return o.holdResponse(k)
	case "events":
		return o.writeEvents(k)
	}
	_, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n")
	return err
}

func (o *RawWorker) writeBytes(k *rawRequest) error {
	n, err := strconv.Atoi(k.argument)
	if err != nil {
		return err
	}
	out := net.Buffers{fmt.Appendf(nil, "HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n", n)}
	for n > 0 {
		piece := min(n, len(o.Body))
		out = append(out, o.Body[:piece])
		n -= piece
	}
	_, err = out.WriteTo(k.conn)
	return err
}

func (o *RawWorker) writeChunks(k *rawRequest) error {
	n, err := strconv.Atoi(k.argument)
	if err != nil {
		return err
	}
	out := []byte("HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
	for n > 0 {
		piece := min(n, 1000)
		out = fmt.Appendf(out, "%x\r\n%s\r\n", piece, o.Body[:piece])
		n -= piece
	}
	_, err = k.conn.Write(append(out, "0\r\n\r\n"...))
	return err
}

// holdResponse withholds the response, or its second half, until the requested time has passed or the
// connection is closed.
func (o *RawWorker) holdResponse(k *rawRequest) error {
	wait, err := time.ParseDuration(k.argument)
	if err != nil {
		return err
	}
	if k.action == "half" {
		if _, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nok\n"); err != nil {
			return err
		}
	}
	o.Held.Add(1)
	defer o.Held.Add(-1)
	k.conn.SetReadDeadline(time.Now().Add(wait))
	if _, err := k.in.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
		o.Disconnected <- time.Now()
		return io.EOF
	}
	k.conn.SetReadDeadline(time.Time{})
	out := "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nok\n"
	if k.action == "half" {
		out = "ok\n"
	}
	_, err = io.WriteString(k.conn, out)
	return err
}

// Clock returns the nanoseconds since the worker started. Clients can use it too, because they run
// in the same process.
func (o *RawWorker) Clock() int64 { return int64(time.Since(o.Started)) }

// writeEvents sends events, one per write, until the connection is closed. A random initial delay
// staggers the streams.
func (o *RawWorker) writeEvents(k *rawRequest) error {
	interval, err := time.ParseDuration(k.argument)
	if err != nil {
		return err
	}
	if _, err := io.WriteString(k.conn, "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n"); err != nil {
		return err
	}
	time.Sleep(rand.N(interval))
	var event, out []byte
	for {
		event = fmt.Appendf(event[:0], "data: %d\n\n", o.Clock())
		out = fmt.Appendf(out[:0], "%x\r\n%s\r\n", len(event), event)
		if _, err := k.conn.Write(out); err != nil {
			return err
		}
		time.Sleep(interval)
	}
}
