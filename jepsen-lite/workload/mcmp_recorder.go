package workload

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// Tap wraps a worker's connection to a replica, and records the MCMP messages that are sent on it.
// The via argument is the replica's name.
func Tap(conn net.Conn, via string, record *history.Writer) net.Conn {
	return &tappedConn{Conn: conn, via: via, record: record}
}

// tappedConn records the messages on a connection that has at most one message in flight.
type tappedConn struct {
	net.Conn
	via    string
	record *history.Writer

	mu      sync.Mutex         // needed because Close can run concurrently with Read and Write
	message *history.Operation // the message that awaits its reply, or nil
	reply   []byte
}

func (c *tappedConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	c.finishMessage(history.Unknown, "no response")
	c.message, c.reply = parseMessage(b), nil
	if c.message != nil {
		c.message.Via = c.via
	}
	c.mu.Unlock()
	return c.Conn.Write(b)
}

func (c *tappedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.message != nil {
		c.reply = append(c.reply, b[:n]...)
		if head, _, whole := bytes.Cut(c.reply, []byte("\r\n\r\n")); whole {
			line, _, _ := bytes.Cut(head, []byte("\r\n"))
			if bytes.Contains(line, []byte(" 200 ")) {
				c.message.Provisional = bytes.Contains(head, []byte("\r\nAge: "))
				c.finishMessage(history.OK, "")
			} else {
				c.finishMessage(history.Refused, string(line))
			}
		}
	}
	return n, err
}

func (c *tappedConn) Close() error {
	c.mu.Lock()
	c.finishMessage(history.Unknown, "no response")
	c.mu.Unlock()
	return c.Conn.Close()
}

func (c *tappedConn) finishMessage(how history.Outcome, why string) {
	if c.message != nil {
		c.message.Ended, c.message.Outcome, c.message.Note = time.Now(), how, why
		c.record.Add(*c.message)
		c.message = nil
	}
}

// parseMessage parses an MCMP request. It returns nil if the request is malformed or read-only.
func parseMessage(text []byte) *history.Operation {
	r, err := http.ReadRequest(bufio.NewReader(bytes.NewReader(text)))
	if err != nil {
		return nil
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil
	}
	fields, err := url.ParseQuery(string(body))
	if err != nil || r.Method == "INFO" || r.Method == "PING" || r.Method == "DUMP" || r.Method == "VERSION" {
		return nil
	}
	load, _ := strconv.Atoi(fields.Get("Load"))
	var contexts []string
	if fields.Has("Context") {
		contexts = strings.Split(fields.Get("Context"), ",")
	}
	return &history.Operation{Kind: history.Message, Who: fields.Get("JVMRoute"), Began: time.Now(),
		What: history.MessageText(strings.TrimSuffix(r.Method, "-APP"), strings.HasSuffix(r.URL.Path, "*"), contexts, load)}
}
