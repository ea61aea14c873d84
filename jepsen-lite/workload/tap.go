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

// Tap returns conn, a worker's connection to the replica via, and records the messages that pass
// through it.
func Tap(conn net.Conn, via string, record *history.Writer) net.Conn {
	return &tapped{Conn: conn, via: via, record: record}
}

// tapped is a connection with never more than one message under way.
type tapped struct {
	net.Conn
	via    string
	record *history.Writer

	mu      sync.Mutex         // the connection may be closed at any time
	message *history.Operation // that waits for its answer
	answer  []byte
}

func (c *tapped) Write(b []byte) (int, error) {
	c.mu.Lock()
	c.ended(history.Unknown, "no response")
	c.message, c.answer = messageOf(b), nil
	if c.message != nil {
		c.message.Via = c.via
	}
	c.mu.Unlock()
	return c.Conn.Write(b)
}

func (c *tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.message != nil {
		c.answer = append(c.answer, b[:n]...)
		if line, _, whole := bytes.Cut(c.answer, []byte("\r\n")); whole {
			if bytes.Contains(line, []byte(" 200 ")) {
				c.ended(history.OK, "")
			} else {
				c.ended(history.Refused, string(line))
			}
		}
	}
	return n, err
}

func (c *tapped) Close() error {
	c.mu.Lock()
	c.ended(history.Unknown, "no response")
	c.mu.Unlock()
	return c.Conn.Close()
}

func (c *tapped) ended(how history.Outcome, why string) {
	if c.message != nil {
		c.message.Ended, c.message.Outcome, c.message.Note = time.Now(), how, why
		c.record.Add(*c.message)
		c.message = nil
	}
}

// messageOf reads a message that can change something. Others are nil.
func messageOf(text []byte) *history.Operation {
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
