package corpus

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// A worker reads raw request headers and hands the connection to the conversation of the client
// named in X-Forwarded-For. Anything other than a canonical request from a known client is recorded
// as a stray request.
type worker struct {
	l    net.Listener
	addr string
	name string // the worker's context path, which the test cases use as its name

	mu            sync.Mutex
	conns         map[net.Conn]bool
	conversations map[string]*conversation // keyed by client address
	strays        []string
	ended         bool
	wg            sync.WaitGroup
}

// A workerConn is a connection from quorate. While a conversation holds it, nothing else reads from
// it.
type workerConn struct {
	net.Conn
	r   *bufio.Reader
	w   *worker
	nth int       // the number of the current request, from 1
	on  chan bool // returns the connection to the worker: true to keep reading, false to close

	head    string // the raw headers of the current request
	left    int64  // body bytes still to read, unless chunked
	chunked bool
	done    bool // the request has been read completely
}

func startWorker(t testing.TB, name string) *worker {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{l: l, addr: l.Addr().String(), name: name, conns: map[net.Conn]bool{}, conversations: map[string]*conversation{}}
	w.wg.Go(w.accept)
	return w
}

func (w *worker) accept() {
	for {
		nc, err := w.l.Accept()
		if err != nil {
			return
		}
		w.mu.Lock()
		if w.ended {
			nc.Close()
		}
		w.conns[nc] = true
		w.mu.Unlock()
		w.wg.Go(func() {
			defer func() {
				nc.Close()
				w.mu.Lock()
				delete(w.conns, nc)
				w.mu.Unlock()
			}()
			(&workerConn{Conn: nc, r: bufio.NewReader(nc), w: w, on: make(chan bool, 1)}).serve()
		})
	}
}

// stop closes the worker and returns the stray requests.
func (w *worker) stop() []string {
	w.l.Close()
	w.mu.Lock()
	w.ended = true
	for c := range w.conns {
		c.Close()
	}
	w.mu.Unlock()
	w.wg.Wait()
	return w.strays
}

func (w *worker) recordStray(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.strays = append(w.strays, fmt.Sprintf(format, args...))
}

func (w *worker) addConversation(addr string, t *conversation) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.conversations[addr] = t
}

func (w *worker) removeConversation(addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.conversations, addr)
}

func (w *worker) conversationOf(addr string) *conversation {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.conversations[addr]
}

func (c *workerConn) serve() {
	for {
		head, err := readHeaders(c.r)
		if err != nil {
			if head != "" {
				c.w.recordStray("half a head: %s", escape(head))
			}
			return
		}
		c.nth++
		c.beginRequest(head)
		t := c.w.conversationOf(clientOf(head))
		if t == nil {
			c.recordStray()
			return
		}
		select {
		case t.arrivals <- c:
		case <-t.over:
			c.recordStray()
			return
		}
		// Wait until the conversation releases the connection or ends. If it has done both, the
		// release takes precedence.
		on := false
		select {
		case on = <-c.on:
		case <-t.over:
			select {
			case on = <-c.on:
			default:
			}
		}
		if !on {
			return
		}
	}
}

// readHeaders reads up to and including the first CRLF CRLF.
func readHeaders(r *bufio.Reader) (string, error) {
	var b []byte
	for {
		c, err := r.ReadByte()
		if err != nil {
			return string(b), err
		}
		b = append(b, c)
		if bytes.HasSuffix(b, []byte("\r\n\r\n")) {
			return string(b), nil
		}
		if len(b) > 1<<20 {
			return string(b), errors.New("a head without end")
		}
	}
}

// fieldsOf returns the values of a header in order. The name is case-insensitive.
func fieldsOf(head, name string) (values []string) {
	for line := range strings.SplitSeq(head, "\r\n") {
		k, v, ok := strings.Cut(line, ":")
		if ok && strings.EqualFold(k, name) {
			values = append(values, strings.Trim(v, " \t"))
		}
	}
	return values
}

// clientOf returns the last address in X-Forwarded-For.
func clientOf(head string) string {
	v := fieldsOf(head, "X-Forwarded-For")
	if len(v) == 0 {
		return ""
	}
	last := v[len(v)-1]
	return strings.Trim(last[strings.LastIndexByte(last, ',')+1:], " \t")
}

func (c *workerConn) beginRequest(head string) {
	c.head, c.left, c.chunked, c.done = head, 0, false, true
	if te := fieldsOf(head, "Transfer-Encoding"); len(te) > 0 {
		c.chunked, c.done = true, false
	}
	if cl := fieldsOf(head, "Content-Length"); len(cl) > 0 && !c.chunked {
		c.left, _ = strconv.ParseInt(cl[0], 10, 64)
		c.done = c.left == 0
	}
}

// readBody reads up to n bytes of the body, or all of it if n is negative. A chunked body must be
// in quorate's canonical form. It is returned as one chunk, followed by the last chunk and the
// trailers if its end was reached.
func (c *workerConn) readBody(n int) (string, error) {
	if c.done {
		return "", nil
	}
	if !c.chunked {
		if n < 0 || int64(n) > c.left {
			n = int(min(c.left, 1<<30))
		}
		b := make([]byte, n)
		m, err := io.ReadFull(c.r, b)
		c.left -= int64(m)
		c.done = c.left == 0
		return string(b[:m]), err
	}
	return c.readChunks(n)
}

// readChunks reads chunks until it has n bytes of data, or to the end if n is negative.
func (c *workerConn) readChunks(n int) (string, error) {
	var data bytes.Buffer
	one := func() string {
		if data.Len() == 0 {
			return ""
		}
		return fmt.Sprintf("%x\r\n%s\r\n", data.Len(), data.Bytes())
	}
	for n < 0 || data.Len() < n {
		line, err := c.readChunkLine()
		if err != nil {
			return one() + line, err
		}
		size, err := strconv.ParseInt(line, 16, 64)
		if err != nil || fmt.Sprintf("%x", size) != strings.ToLower(line) {
			return one() + line, fmt.Errorf("a chunk size of %q", line)
		}
		if size == 0 {
			trailers := ""
			for {
				line, err := c.readChunkLine()
				if err != nil {
					return one() + "0\r\n" + trailers + line, err
				}
				trailers += line + "\r\n"
				if line == "" {
					c.done = true
					return one() + "0\r\n" + trailers, nil
				}
			}
		}
		if m, err := io.CopyN(&data, c.r, size); err != nil {
			return one() + fmt.Sprintf("(%d of %d bytes)", m, size), err
		}
		var end [2]byte
		if _, err := io.ReadFull(c.r, end[:]); err != nil || string(end[:]) != "\r\n" {
			return one(), fmt.Errorf("behind a chunk came %q, %v", end, err)
		}
	}
	return one(), nil
}

// readChunkLine reads a line of chunk framing and returns it without CRLF.
func (c *workerConn) readChunkLine() (string, error) {
	s, err := c.r.ReadString('\n')
	if err != nil {
		return s, err
	}
	if !strings.HasSuffix(s, "\r\n") || strings.Contains(s[:len(s)-2], "\r") {
		return s, fmt.Errorf("a line of chunked framing is %q", s)
	}
	return s[:len(s)-2], nil
}

// recordStray records a complete request from an unknown or finished client.
func (c *workerConn) recordStray() {
	if _, broken := c.drainUnexpected(); !broken {
		c.w.recordStray("a request of nobody:\n%s", escape(c.head))
	}
}

// drainUnexpected reads the rest of an unexpected request, and reports whether the connection
// closed before it was complete. That is legitimate for an invalid body, which is forwarded as it
// arrives.
func (c *workerConn) drainUnexpected() (body string, broken bool) {
	c.SetDeadline(time.Now().Add(patience))
	body, err := c.readBody(-1)
	return body, !c.done && !isTimeout(err)
}

// release returns the connection to the worker. If the argument is true and the request was read
// completely, the worker reads the next request; otherwise it closes the connection.
func (c *workerConn) release(on bool) { c.on <- on && c.done }

// reset closes the connection with RST.
func (c *workerConn) reset() {
	c.Conn.(*net.TCPConn).SetLinger(0)
	c.Conn.Close()
}
