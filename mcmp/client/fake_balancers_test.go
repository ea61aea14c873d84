package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/mcmp/client/trace"
)

// fakeBalancers simulates the load balancers of one recording. It expects the recorded requests in
// the recorded order and on the recorded connections, and sends the recorded replies.
type fakeBalancers struct {
	t       *testing.T
	steps   []step // the worker's expected actions, and notes
	scripts map[string][]script

	mu    sync.Mutex
	seen  []string // the worker's actual actions
	conns map[string]int
}

// step is one action of the recorded worker, or a note.
type step struct {
	at      time.Duration
	note    string
	what    string // in the format of fakeBalancers.seen
	request string // if the step opens a connection: its first request, or "" if there was none
}

// script is one recorded connection.
type script struct {
	refused bool
	turns   []turn
}

type turn struct {
	request string
	answer  []byte
	fin     bool // the load balancer closed the connection before the next request
}

func readTrace(t *testing.T, file string) *trace.Trace {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	tr, err := trace.Parse(bytes.NewReader(data))
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return tr
}

// newFakeBalancers builds the fakes from the trace's events up to the given time, or from all
// events if that time is 0. It ignores client traffic and the requests of other programs, which
// have a different User-Agent.
func newFakeBalancers(t *testing.T, tr *trace.Trace, until time.Duration) *fakeBalancers {
	s := &fakeBalancers{t: t, scripts: make(map[string][]script), conns: make(map[string]int)}
	type key struct {
		peer string
		conn int
	}
	foreign := make(map[key]bool)
	for _, e := range tr.Events {
		if e.Kind == trace.Sent && !bytes.Contains(e.Data, []byte("\r\nUser-Agent: ClusterListener/1.0\r\n")) {
			foreign[key{e.Peer, e.Conn}] = true
		}
	}
	number := make(map[key]int) // each connection's number, not counting ignored connections
	opened := make(map[key]int) // index in s.steps of the step that opened each connection
	ended := make(map[key]bool) // connections that the worker has closed
	for _, e := range tr.Events {
		if until > 0 && e.At > until {
			break
		}
		if e.Kind == trace.Note {
			s.steps = append(s.steps, step{at: e.At, note: e.Text})
			continue
		}
		k := key{e.Peer, e.Conn}
		if foreign[k] || (e.Peer[0] != 'B' && e.Peer[0] != 'F') {
			continue
		}
		if e.Kind == trace.Open {
			s.scripts[e.Peer] = append(s.scripts[e.Peer], script{})
			number[k] = len(s.scripts[e.Peer])
			opened[k] = len(s.steps)
			s.steps = append(s.steps, step{at: e.At, what: fmt.Sprintf("%s/%d open", e.Peer, number[k])})
			continue
		}
		sc := &s.scripts[e.Peer][number[k]-1]
		switch e.Kind {
		case trace.Refused:
			sc.refused = true
		case trace.Sent:
			what := fmt.Sprintf("%s/%d > %q", e.Peer, number[k], e.Data)
			s.steps = append(s.steps, step{at: e.At, what: what, request: string(e.Data)})
			if len(sc.turns) == 0 {
				s.steps[opened[k]].request = string(e.Data)
			}
			sc.turns = append(sc.turns, turn{request: string(e.Data)})
		case trace.Got:
			sc.turns[len(sc.turns)-1].answer = e.Data
		case trace.Close, trace.Reset:
			if e.Who == "worker" {
				ended[k] = true
			} else if !ended[k] && len(sc.turns) > 0 {
				sc.turns[len(sc.turns)-1].fin = true
			}
		}
	}
	return s
}

func (s *fakeBalancers) saw(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen = append(s.seen, what)
}

func (s *fakeBalancers) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.seen)
}

// dial connects the worker to a fake load balancer: B1 or F1 for port 6666, and B2 for port 6667.
func (s *fakeBalancers) dial(_ context.Context, _, address string) (net.Conn, error) {
	peer := "B2"
	if strings.HasSuffix(address, ":6666") {
		peer = "B1"
		if len(s.scripts["F1"]) > 0 {
			peer = "F1"
		}
	}
	s.mu.Lock()
	s.conns[peer]++
	n := s.conns[peer]
	s.mu.Unlock()
	s.saw(fmt.Sprintf("%s/%d open", peer, n))
	if n > len(s.scripts[peer]) {
		return nil, errors.New("no such connection was recorded")
	}
	sc := s.scripts[peer][n-1]
	if sc.refused {
		return nil, errors.New("connection refused")
	}
	worker, balancer := halfPipes()
	go serve(sc, balancer)
	return recordedConn{worker, func(message []byte) {
		s.saw(fmt.Sprintf("%s/%d > %q", peer, n, message))
	}}, nil
}

// serve sends the recorded replies until a request differs from the recording. The comparison at
// the end of the replay reports the difference.
func serve(sc script, c *halfPipe) {
	defer c.Close()
	r := bufio.NewReader(c)
	for i := 0; ; i++ {
		request, err := readRequest(r)
		if err != nil || i >= len(sc.turns) || request != sc.turns[i].request {
			return
		}
		if _, err := c.Write(sc.turns[i].answer); err != nil {
			return
		}
		if sc.turns[i].fin {
			c.CloseWrite()
		}
	}
}

// readRequest returns the bytes of one request.
func readRequest(r *bufio.Reader) (string, error) {
	var b strings.Builder
	length := 0
	for {
		line, err := r.ReadString('\n')
		b.WriteString(line)
		if err != nil {
			return b.String(), err
		}
		fmt.Sscanf(line, "Content-Length: %d\r\n", &length)
		if line == "\r\n" {
			break
		}
	}
	body := make([]byte, length)
	n, err := io.ReadFull(r, body)
	b.Write(body[:n])
	return b.String(), err
}

// halfPipe is one end of an in-memory connection that supports half-close, like TCP. It works
// inside a synctest bubble.
type halfPipe struct {
	net.Conn          // the outgoing direction
	in       net.Conn // the incoming direction
}

func halfPipes() (a, b *halfPipe) {
	ab1, ab2 := net.Pipe()
	ba1, ba2 := net.Pipe()
	return &halfPipe{ab1, ba1}, &halfPipe{ba2, ab2}
}

func (p *halfPipe) Read(b []byte) (int, error) { return p.in.Read(b) }
func (p *halfPipe) CloseWrite() error          { return p.Conn.Close() }
func (p *halfPipe) Close() error               { p.in.Close(); return p.Conn.Close() }

// SetReadDeadline succeeds even if the peer has closed, as it does for TCP.
func (p *halfPipe) SetReadDeadline(t time.Time) error {
	p.in.SetReadDeadline(t)
	return nil
}

// recordedConn records each write before the load balancer can see it. The Client sends each
// request in a single write.
type recordedConn struct {
	net.Conn
	saw func(message []byte)
}

func (c recordedConn) Write(b []byte) (int, error) {
	c.saw(b)
	return c.Conn.Write(b)
}
