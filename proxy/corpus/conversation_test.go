package corpus

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/test/corpusfile"
)

// patience is the timeout for expected events. It is generous, because the host may be busy.
const patience = 20 * time.Second

const (
	marker     = "GET /marker HTTP/1.1\r\nHost: localhost\r\n\r\n"
	markerSeen = "GET /marker HTTP/1.1\r\nHost: localhost\r\n+\r\n\r\n"
)

// A conversation is one run of a case: a client with a unique address, and the worker connections
// that carry its requests.
type conversation struct {
	r        *rig
	client   net.Conn
	addr     string // the client's address
	in       *bufio.Reader
	waiting  chan error // the result of a pending Peek; see readable
	methods  []string   // the methods of the requests that await a response
	arrivals chan *workerConn
	over     chan struct{}

	cur     *workerConn // the worker connection that carries the current request
	kept    *workerConn // the worker connection on which the next request must arrive
	context string      // the context that must receive the first request; "" allows any
	tunnel  bool        // a 101 response has been received
	cut     bool        // the first packet is split in two
	sorted  bool        // ignore the order and case of header names, for HTTP/2
	refused bool        // an HTTP/2 stream was refused
	ended   bool        // the client has seen its connection close
}

// dial connects a client from a unique address.
func (r *rig) dial() (*conversation, error) {
	k := &conversation{r: r, addr: clientAddress(), arrivals: make(chan *workerConn, 8), over: make(chan struct{})}
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(k.addr)}, Timeout: patience}
	c, err := d.Dial("tcp", r.addr)
	if err != nil {
		return nil, err
	}
	c.SetDeadline(time.Now().Add(patience))
	k.client, k.in = c, bufio.NewReader(c)
	for _, w := range r.workers {
		w.addConversation(k.addr, k)
	}
	return k, nil
}

// finish closes the client, and returns an error if a worker received an unexpected request.
func (k *conversation) finish() error {
	k.client.Close()
	for _, w := range k.r.workers {
		w.removeConversation(k.addr)
	}
	defer close(k.over)
	if k.waiting != nil {
		<-k.waiting
	}
	if k.cur != nil {
		k.cur.release(!k.tunnel)
	}
	select {
	case c := <-k.arrivals:
		body, broken := c.drainUnexpected()
		c.release(false)
		if broken {
			return nil
		}
		return fmt.Errorf("a worker got one more request:\n%s", escape(c.head+body))
	default:
		return nil
	}
}

// readable starts waiting for data or EOF on the client connection. k.in must not be used until the
// result has been received.
func (k *conversation) readable() <-chan error {
	if k.waiting == nil {
		k.waiting = make(chan error, 1)
		go func() {
			_, err := k.in.Peek(1)
			k.waiting <- err
		}()
	}
	return k.waiting
}

// awaitReadable waits for the result of readable, after which k.in can be used again.
func (k *conversation) awaitReadable() error {
	err := <-k.readable()
	k.waiting = nil
	return err
}

// send writes text to the client connection.
func (k *conversation) send(text string) error {
	if _, err := io.WriteString(k.client, text); err != nil {
		return fmt.Errorf("the client sends: %w", err)
	}
	return nil
}

// run executes the steps of a case and then sends the marker request. A non-zero first argument
// splits the first packet: run sends that many bytes, calls pause, and sends the rest.
func (k *conversation) run(c *testCase, first int, pause func()) error {
	k.context = c.context
	last := c.lastSend()
	pipelined := !c.Has("later") && !c.Has("alone")
	steps := withDefaults(c.Steps)
	for i, s := range steps {
		if s.Side == corpusfile.ClientSends && !s.Word {
			text := s.Text
			k.recordMethods(text)
			if i == last && pipelined {
				text += marker
			}
			if first > 0 {
				k.cut = true
				err := k.send(text[:first])
				pause()
				if err != nil {
					return err
				}
				text = text[first:]
				first = 0
			}
			// The proxy may already have refused the first packet and closed the connection.
			if err := k.send(text); err != nil {
				return err
			}
			continue
		}
		if err := k.runStep(s); err != nil {
			return fmt.Errorf("at %s%s\n%w", s.Side, strings.Join(s.Raw, "\n"+string(s.Side)), err)
		}
	}
	if k.ended || c.Has("alone") {
		return nil
	}
	if !pipelined {
		if err := k.send(marker); err != nil {
			return err
		}
	}
	return k.checkMarker()
}

// withDefaults appends the default response to a case that ends with a request.
func withDefaults(steps []corpusfile.Step) []corpusfile.Step {
	if last := steps[len(steps)-1]; last.Side == corpusfile.WorkerGets && !last.Word {
		steps = append(slices.Clone(steps), corpusfile.Step{Side: corpusfile.WorkerSends, Text: "ok", Word: true, Raw: []string{"ok"}}, corpusfile.Step{Side: corpusfile.ClientGets, Text: "ok", Word: true, Raw: []string{"ok"}})
	}
	return steps
}

// recordMethods records the methods of the well-formed requests in text, because a response to HEAD
// has no body.
func (k *conversation) recordMethods(text string) {
	for line := range strings.SplitSeq(text, "\r\n") {
		if word := strings.Split(line, " "); len(word) == 3 && strings.HasPrefix(word[2], "HTTP/1.") {
			k.methods = append(k.methods, word[0])
		}
	}
}

// checkMarker verifies that the marker request, which the caller has already sent, reaches the
// worker unchanged and that its response reaches the client.
func (k *conversation) checkMarker() error {
	if err := k.expectAtWorker(markerSeen); err != nil {
		return fmt.Errorf("the marker: %w", err)
	}
	if err := k.sendFromWorker("ok"); err != nil {
		return fmt.Errorf("the marker: %w", err)
	}
	k.methods = nil
	if err := k.expectOK(false); err != nil {
		return fmt.Errorf("the marker: %w", err)
	}
	return nil
}

func (k *conversation) runStep(s corpusfile.Step) error {
	switch {
	case s.Side == corpusfile.ClientSends && s.Text == "(close)":
		return k.client.(*net.TCPConn).CloseWrite()
	case s.Side == corpusfile.ClientSends && s.Text == "(gone)":
		return k.client.Close()
	case s.Side == corpusfile.WorkerGets && s.Text == "(closed)":
		return k.expectWorkerClosed()
	case s.Side == corpusfile.WorkerGets && s.Text == "(kept)":
		k.kept = k.cur
		return nil
	case s.Side == corpusfile.WorkerGets:
		return k.expectAtWorker(s.Text)
	case s.Side == corpusfile.WorkerSends && s.Text == "(close)":
		return k.cur.Conn.(*net.TCPConn).CloseWrite()
	case s.Side == corpusfile.WorkerSends && s.Text == "(reset)":
		k.cur.reset()
		return nil
	case s.Side == corpusfile.WorkerSends:
		return k.sendFromWorker(s.Text)
	case s.Side == corpusfile.ClientGets && s.Word:
		return k.expectKeyword(s.Text)
	case s.Side == corpusfile.ClientGets:
		return k.expectResponses(s.Text)
	}
	return fmt.Errorf("the case says nothing that is known: %q", s.Text)
}
